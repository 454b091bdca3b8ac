import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import { Room } from '../../room.ts'
import { t } from '../../words.ts'
import { isDirectory } from '../content/listing.ts'
import type { Chamber, PalaceItem } from './chamber.ts'
import type { PalaceScene, Viewpoint } from './scene.ts'

const MAX_SIGNS = 80
const MAX_ZOOM = 16
/** A pointer that moves further than this drags, and does not click. */
const CLICK_PX = 6
const START: Viewpoint = { turn: 0.66, zoom: 1, x: 0, y: 0 }

const within = (value: number, low: number, high: number): number => Math.min(high, Math.max(low, value))

/** A chamber in 3D with signs in HTML. It sends `pick` with a thing. The list beside it serves keyboards and screen readers. */
class PalacePicture extends Room {
  static override properties = {
    chamber: { attribute: false },
    hits: { attribute: false },
    pointed: { attribute: false },
  }
  declare chamber: Chamber
  /** The number of hits by trail; undefined without a search. */
  declare hits: Map<string, number> | undefined
  /** The trail of the thing that the pointer or the keyboard is at. */
  declare pointed: string | undefined
  readonly #dark = matchMedia('(prefers-color-scheme: dark)')
  #ended = new AbortController()
  #scene: PalaceScene | undefined
  #failure: string | undefined
  #view = START
  /** Descriptions of what was last built and drawn. A frame may take a second without a graphics card. */
  #last = { room: '', built: '', drawn: '' }
  #signs: PalaceItem[] = []
  #drag: { x: number; y: number; from: Viewpoint; hasMoved: boolean } | undefined
  #frame = 0

  override firstUpdated(): void {
    const canvas = this.querySelector('canvas')!
    const { signal } = this.#ended
    const resizes = new ResizeObserver(() => this.#schedule())
    resizes.observe(canvas)
    signal.addEventListener('abort', () => resizes.disconnect())
    this.#dark.addEventListener('change', () => this.#schedule(), { signal })
    const restore = () => {
      this.#last.built = ''
      this.#schedule()
    }
    canvas.addEventListener('webglcontextrestored', restore, { signal })
    void this.#start(canvas).finally(() => this.requestUpdate())
  }

  async #start(canvas: HTMLCanvasElement): Promise<void> {
    const context = canvas.getContext('webgl2', { antialias: true })
    if (context === null)
      return void (this.#failure = t('This browser cannot draw in 3D. The list shows the same things.'))
    try {
      const { PalaceScene } = await import('./scene.ts')
      if (this.isConnected) this.#scene = new PalaceScene(canvas, context)
    } catch {
      this.#failure = t('This part of the page could not be loaded.')
    }
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    this.#ended.abort()
    this.#scene?.dispose()
    this.#scene = undefined
  }

  override updated(changed: PropertyValues<this>): void {
    const room = [...this.chamber.way.map(({ name }) => name), this.chamber.name].join('/')
    if (changed.has('chamber') && room !== this.#last.room) this.#look(START)
    this.#last.room = room
    this.#schedule()
  }

  override render(): TemplateResult {
    if (this.#failure !== undefined) return html`<p class="empty">${this.#failure}</p>`
    const { zoom } = this.#view
    const zoomBy = (factor: number) => () => this.#look({ ...this.#view, zoom: zoom * factor })
    return html`<div
        class="scenery ${zoom > 1 ? 'near' : ''} ${this.pointed === undefined ? '' : 'pointing'}"
        aria-hidden="true"
        @pointerdown=${this.#press}
        @pointermove=${this.#move}
        @pointerleave=${() => (this.pointed = undefined)}
        @click=${this.#click}
      >
        <canvas></canvas>
        <div class="signs"></div>
      </div>
      <div class="zoom">
        <button aria-label=${t('Zoom in')} @click=${zoomBy(2)}>+</button>
        <button aria-label=${t('Zoom out')} @click=${zoomBy(0.5)}>−</button>
      </div>
      ${this.#scene === undefined ? html`<p class="asking">${t('Building the palace…')}</p>` : nothing}`
  }

  #look({ turn, zoom: wanted, x, y }: Viewpoint): void {
    const zoom = within(wanted, 1, MAX_ZOOM)
    const edge = (1 - 1 / zoom) / 2
    // The arcades stay behind the things.
    this.#view = { turn: within(turn, 0.15, 1.4), zoom, x: within(x, -edge, edge), y: within(y, -edge, edge) }
    this.requestUpdate()
  }

  #schedule(): void {
    cancelAnimationFrame(this.#frame)
    this.#frame = requestAnimationFrame(() => this.#draw())
  }

  #isLit({ trail }: PalaceItem): boolean {
    return this.hits?.has(trail) === true || trail === this.chamber.chosen?.trail
  }

  #draw(): void {
    const [scene, last, { chamber }] = [this.#scene, this.#last, this]
    const { clientWidth: width = 0, clientHeight: height = 0 } = this.querySelector('canvas') ?? {}
    if (scene === undefined || width === 0 || height === 0) return
    const dims = this.hits !== undefined
    const built = JSON.stringify([last.room, dims, chamber.things.map((thing) => [thing, this.#isLit(thing)])])
    const drawn = JSON.stringify([width, height, this.#view, this.#dark.matches])
    if (built !== last.built) scene.build(chamber, (thing) => this.#isLit(thing), dims)
    if (built !== last.built || drawn !== last.drawn) scene.draw(width, height, this.#view, this.#dark.matches)
    Object.assign(last, { built, drawn })
    this.#putSigns(scene, width, height)
  }

  /** Signs are put up in the order of their importance, and one that would cover another is left out. */
  #putSigns(scene: PalaceScene, width: number, height: number): void {
    const rank = (thing: PalaceItem) =>
      4 * Number(Boolean(thing.note)) + 2 * Number(this.#isLit(thing)) + Number(isDirectory(thing))
    const inSight = this.chamber.things.filter((thing) => scene.footOf(thing).every((share) => share > 0 && share < 1))
    const ranked = inSight.toSorted((a, b) => rank(b) - rank(a))
    this.#signs = ranked.filter(({ trail }, at) => at < MAX_SIGNS || trail === this.pointed)
    const box = this.querySelector('.signs')!
    // The elements are reused, because a click needs the same element under the pointer from its press to its release.
    while (box.children.length > this.#signs.length) box.lastChild!.remove()
    while (box.children.length < this.#signs.length) box.append(document.createElement('span'))
    const signs = this.#signs.map((thing, at) => this.#write(box.children[at] as HTMLElement, thing))
    const sizes = signs.map(({ offsetWidth, offsetHeight }) => [offsetWidth, offsetHeight] as const)
    const covered: DOMRect[] = []
    // In a crowd the signs keep their distance, so that the things can be seen between them.
    const gap = inSight.length > 20 ? 14 : 0
    for (const [at, sign] of signs.entries()) {
      const [[x, y], [w, h]] = [scene.footOf(this.#signs[at]!), sizes[at]!]
      const own = new DOMRect(within(x * width - w / 2, 0, width - w), Math.min(y * height, height - h), w, h)
      const isFree = covered.every(
        (r) => r.right < own.left || own.right < r.left || r.bottom < own.top || own.bottom < r.top,
      )
      if (isFree) covered.push(new DOMRect(own.x - gap, own.y - gap, w + 2 * gap, h + 2 * gap))
      sign.style.translate = `${Math.round(own.x)}px ${Math.round(own.y)}px`
      sign.style.visibility = isFree || this.#signs[at]!.trail === this.pointed ? '' : 'hidden'
    }
  }

  #write(sign: HTMLElement, thing: PalaceItem): HTMLElement {
    const { name, trail, note = '' } = thing
    const hits = this.hits?.get(trail) ?? 0
    if (sign.textContent !== name) sign.textContent = name
    sign.dataset['note'] = note
    sign.dataset['hits'] = hits > 1 ? String(hits) : ''
    sign.className = `${this.#isLit(thing) ? 'lit' : ''} ${trail === this.pointed ? 'pointed' : ''}`
    return sign
  }

  #thingAt({ target, clientX, clientY }: MouseEvent): PalaceItem | undefined {
    const { x, y, width, height } = this.querySelector('canvas')!.getBoundingClientRect()
    const sign = [...this.querySelector('.signs')!.children].indexOf(target as Element)
    return this.#signs[sign] ?? this.#scene?.pick((clientX - x) / width, (clientY - y) / height)
  }

  #press({ clientX, clientY }: PointerEvent): void {
    this.#drag = { x: clientX, y: clientY, from: this.#view, hasMoved: false }
  }

  /** Dragging turns the whole chamber, and shifts a magnified one. */
  #move(event: PointerEvent): void {
    const drag = this.#drag
    if (event.buttons !== 1 || drag === undefined) return void (this.pointed = this.#thingAt(event)?.trail)
    const [right, down, { from }] = [event.clientX - drag.x, event.clientY - drag.y, drag]
    drag.hasMoved ||= Math.hypot(right, down) > CLICK_PX
    if (!drag.hasMoved) return
    const [x, y] = [from.x - right / this.clientWidth / from.zoom, from.y + down / this.clientHeight / from.zoom]
    this.#look(from.zoom > 1 ? { ...from, x, y } : { ...from, turn: from.turn - (2 * right) / this.clientWidth })
  }

  #click(event: MouseEvent): void {
    const thing = this.#drag?.hasMoved ? undefined : this.#thingAt(event)
    this.#drag = undefined
    if (thing !== undefined) this.dispatchEvent(new CustomEvent('pick', { detail: thing }))
  }
}

customElements.define('palace-picture', PalacePicture)
