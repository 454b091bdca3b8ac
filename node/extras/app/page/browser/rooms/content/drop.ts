/** Decides where dropped or chosen files go. */
import { html, nothing, type LitElement, type TemplateResult } from 'lit'
import { t } from '../../words.ts'
import { chosenIn, droppedIn, type Dropped } from './dropped.ts'
import { placeOf, TOP, type Place } from './places.ts'

/** The value of `data-drop` where files are pinned. Other targets have the address of a directory in a private folder. */
export const PINS = 'pins'

/** The detail of the event `add`. */
export interface Adding {
  dropped: Promise<Dropped[]>
  /** Undefined pins the files. */
  into: Place | undefined
  /** The person may have aimed at something else than the pins. */
  isDoubtful?: boolean
}

export const directoryText = ({ root, path }: Place): string => [root, ...path].join('/')

/** The buttons for those who do not drag. They send the event `add`. */
export function addButtons(into: Place | undefined): TemplateResult {
  const choose = ({ target }: Event) => {
    const input = target as HTMLInputElement
    const detail: Adding = { dropped: Promise.resolve(chosenIn([...(input.files ?? [])])), into }
    input.dispatchEvent(new CustomEvent('add', { detail, bubbles: true }))
    input.value = ''
  }
  return html`<label class="button">${t('Add files')} <input type="file" multiple @change=${choose} /></label>
    <label class="button">${t('Upload a folder')} <input type="file" webkitdirectory @change=${choose} /></label>`
}

/** Takes files that are dropped anywhere in the window. The nearest element with `data-drop` says where they go. */
export class Drops {
  readonly #host: LitElement
  readonly #add: (adding: Adding) => void
  #ended = new AbortController()
  #target: HTMLElement | undefined

  constructor(host: LitElement, add: (adding: Adding) => void) {
    this.#host = host
    this.#add = add
    host.addController(this)
  }

  hostConnected(): void {
    const { signal } = (this.#ended = new AbortController())
    for (const type of ['dragenter', 'dragover', 'drop'] as const)
      addEventListener(type, (event) => this.#dragged(event), { signal })
    addEventListener('dragleave', ({ relatedTarget }) => relatedTarget ?? this.#mark(undefined), { signal })
  }

  hostDisconnected(): void {
    this.#ended.abort()
  }

  /** Says what a drop would do. It floats above the room, so that nothing moves away from under the pointer. */
  get hint(): TemplateResult | typeof nothing {
    if (this.#target === undefined) return nothing
    const into = placeIn(this.#target)
    return html`<p class="drop-hint" role="status">
      ${into ? t('Release to put it into the private folder {0}.', directoryText(into)) : t('Release to pin it, without encryption.')}
    </p>`
  }

  #dragged(event: DragEvent): void {
    const { dataTransfer } = event
    if (dataTransfer?.types.includes('Files') !== true) return
    // Otherwise the browser would open the file in place of the page.
    event.preventDefault()
    // Beside the room, its outermost target is meant.
    const near = (event.target as Element).closest?.<HTMLElement>('[data-drop]')
    const found = near ?? this.#host.querySelector<HTMLElement>('[data-drop]') ?? undefined
    const target = document.querySelector('dialog[open]') === null ? found : undefined
    dataTransfer.dropEffect = target === undefined ? 'none' : 'copy'
    this.#mark(event.type === 'drop' ? undefined : target)
    if (event.type !== 'drop' || target === undefined) return
    const into = placeIn(target)
    this.#add({ dropped: droppedIn(dataTransfer), into, isDoubtful: !into && target.dataset['drop'] !== PINS })
  }

  #mark(target: HTMLElement | undefined): void {
    if (target === this.#target) return
    this.#target?.removeAttribute('data-over')
    target?.setAttribute('data-over', '')
    this.#target = target
    this.#host.requestUpdate()
  }
}

function placeIn({ dataset: { drop = '' } }: HTMLElement): Place | undefined {
  return drop.startsWith(TOP) ? placeOf(drop.slice(TOP.length)) : undefined
}
