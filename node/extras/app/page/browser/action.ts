import { html, nothing, type LitElement, type TemplateResult } from 'lit'
import { refusalOf, unshown, type ApiError } from './api.ts'
import { confirmed, type Question } from './confirm.ts'
import { PageElement } from './element.ts'
import { events } from './events.ts'
import { problem, sentence, withCommands } from './problem.ts'
import { t } from './words.ts'

interface ActionOptions<T> {
  /**
   * What the frame calls the action once its room is left, such as "Unpin report.pdf". The default is the button's
   * text. Of an action without a name, the frame shows only a failure.
   */
  name?: string
  /** The work begins only if the person agrees to this. */
  ask?: Question | undefined
  /** The result in words, made from the node's answer. */
  done?: (answer: T) => string | undefined
}

/** Gives the text of a form's field. It is empty for a box that is not ticked, and for a field that is not there. */
export type Field = (name: string) => string

/** The actions that the frame shows, because the element that began them is no longer in sight. */
const carried = new Set<Action>()
/** The advice of the node that no room has shown. It stays until it is dismissed. */
const advised = new Set<{ name: string; lines: string[] }>()

/** The button of the click that is being handled. Safari does not focus it, and Enter in a form clicks it too. */
let pressed: Element | null = null
let isRepeat = false
addEventListener(
  'click',
  ({ target, detail }) => {
    isRepeat = detail > 1
    // Whoever goes on has seen a success. A failure stays until it is dismissed.
    for (const action of carried) if (!isRepeat && !action.isBusy && !action.error) action.clear()
    pressed = (target as Element).closest('button')
    setTimeout(() => (pressed = null))
  },
  true,
)

/** Something that the person has started. It is under way, done, or refused with a reason. */
export class Action {
  name = ''
  isBusy = false
  error: ApiError | undefined
  #done: string | undefined
  /** Whether the frame shows it, because the place of its host is taken by another action. */
  #isAside = false
  readonly #host: LitElement

  constructor(host: LitElement) {
    this.#host = host
    host.addController(this)
  }

  hostDisconnected(): void {
    // Work that closes its own dialog ends at once, and needs no notice unless it has a result.
    setTimeout(() => {
      if (this.isBusy && this.name !== '') carried.add(this)
      this.#show()
    })
  }

  /** The reason of a failure, or the words of `done`. Every host renders this. */
  get result(): TemplateResult | typeof nothing {
    return this.#done === undefined ? problem(this.error) : html`<p class="done" role="status">${this.#done}</p>`
  }

  /** A button that runs the work. With a question, it looks dangerous. */
  button<T>(label: string, work: () => Promise<T>, options: ActionOptions<T> & { class?: string } = {}) {
    return html`<button
      type="button"
      class=${options.class ?? (options.ask ? 'danger' : '')}
      @click=${() => this.run(work, options)}
    >
      ${label}
    </button>`
  }

  /** A listener that runs the work when a form is sent. */
  submit<T>(work: (field: Field, form: HTMLFormElement) => Promise<T>, options?: ActionOptions<T>) {
    return (event: SubmitEvent): void => {
      event.preventDefault()
      const form = event.target as HTMLFormElement
      const given = new FormData(form)
      void this.run(() => work((name) => String(given.get(name) ?? ''), form), options)
    }
  }

  /** Never rejects. Afterwards, all that the page shows is read again. @returns whether the work was done */
  async run<T>(work: () => Promise<T>, options: ActionOptions<T> = {}): Promise<boolean> {
    const { name, ask, done } = options
    const button = pressed
    // The buttons of a host share one action, and a slow one must not silence the others.
    if (this.isBusy && button?.hasAttribute('aria-busy') === false && !isRepeat) {
      const other = new Action(this.#host)
      other.#isAside = true
      return other.run(work, options)
    }
    if (this.isBusy || (ask !== undefined && !(await confirmed(ask)))) return false
    this.name = name ?? ask?.verb ?? button?.textContent.trim() ?? ''
    this.isBusy = true
    this.clear()
    if (this.#isAside) carried.add(this)
    button?.setAttribute('aria-busy', 'true')
    try {
      const answer = await work()
      this.#done = done?.(answer)
    } catch (error) {
      this.error = refusalOf(error)
    }
    button?.removeAttribute('aria-busy')
    this.isBusy = false
    if (carried.has(this) && this.error === undefined) this.#done ??= t('Done.')
    if (!this.#host.isConnected && (this.error ?? this.#done) !== undefined) carried.add(this)
    this.#show()
    void this.#advise(unshown.splice(0))
    events.dispatchEvent(new Event('acted'))
    return this.error === undefined
  }

  /** Forgets the result. */
  clear(): void {
    this.error = this.#done = undefined
    carried.delete(this)
    this.#show()
  }

  async #advise(advice: string[]): Promise<void> {
    if (advice.length === 0) return
    await this.#host.updateComplete
    const plain = (text: string) => text.replaceAll('`', '').toLowerCase()
    const shown = plain(`${this.#done} ${this.#host.isConnected && this.#host.textContent}`)
    const lines = advice.filter((line) => !shown.includes(plain(line)))
    if (lines.length > 0) advised.add({ name: this.name, lines })
    this.#show()
  }

  #show(): void {
    this.#host.requestUpdate()
    document.querySelector<CarriedActions>('carried-actions')?.requestUpdate()
  }
}

/** The frame's part of this. It is always rendered, so that screen readers announce changes. */
class CarriedActions extends PageElement {
  override render(): TemplateResult {
    const item = (name: string, said: unknown, dismiss?: () => void) =>
      html`<div class="carried">
        <b><bdi>${name}</bdi></b> ${said}
        ${dismiss && html`<button class="link" @click=${dismiss}>${t('Dismiss')}</button>`}
      </div>`
    const actions = [...carried].map((action) =>
      action.isBusy
        ? item(action.name, html`<p aria-busy="true">${t('Under way…')}</p>`)
        : item(action.name, action.result, () => action.clear()),
    )
    const advice = [...advised].map((one) =>
      item(
        one.name,
        one.lines.map((line) => html`<p class="watch">${withCommands(sentence(line))}</p>`),
        () => advised.delete(one) && this.requestUpdate(),
      ),
    )
    return html`<div role="status">${actions}${advice}</div>`
  }
}

customElements.define('carried-actions', CarriedActions)
