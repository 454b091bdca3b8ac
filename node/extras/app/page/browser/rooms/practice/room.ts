import { html, nothing, type TemplateResult } from 'lit'
import type {
  addIncludedGlyphs,
  getGlyph,
  GlyphDocument,
  GlyphRow,
  listGlyphs,
} from '../../../../../../records/glyphs/routes.ts'
import type { suggestGlyphs } from '../../../../practice/suggestions/routes.ts'
import type { removePin } from '../../../../../../files/pins/routes.ts'
import { get, list, post } from '../../api.ts'
import { Action } from '../../action.ts'
import { present } from '../../dialog.ts'
import { Live } from '../../live.ts'
import { mayPin, readSelf } from '../../rights.ts'
import { missing, problem, Room } from '../../room.ts'
import './gatherings.ts'
import type { Cue } from './gatherings.ts'
import { guidanceOf } from './guidance.ts'
import './past.ts'
import './reminders.ts'
import './session.ts'
import type { PracticeSession } from './session.ts'
import { GlyphDialog } from './write.ts'
import { t } from '../../words.ts'

/** A suggested glyph comes with its reasons. */
type Row = Pick<GlyphRow, 'cid' | 'name' | 'symbol' | 'breath'> & { reasons?: string[] }

/** The glyphs of the mesh, to breathe with. */
export default class PracticeRoom extends Room {
  #search = ''
  #cid: string | undefined
  #isPractising = false
  readonly #glyphs = new Live(this, (signal) => this.#find(signal), {
    kept: () => (this.#search === '' ? 'glyphs' : undefined),
    on: ['pin'],
    restMs: 300,
  })
  readonly #chosen: Live<GlyphDocument | undefined> = new Live(this, (signal) => this.#read(signal), {
    kept: () => this.#cid && `glyph ${this.#cid}`,
    restMs: 0,
  })
  readonly #doing = new Action(this)
  /** The chosen glyph as the list has last had it. */
  #listed: Row | undefined
  readonly #self = readSelf(this)
  /** The glyph that the address named when it was last followed. */
  #linked: string | undefined
  /** The glyph of a gathering that has begun, until its session can start. */
  #awaited: string | undefined
  /** Caches the rendered guidance. */
  #guidance: { of: GlyphDocument; element: HTMLElement } | undefined

  /** Glyphs and kept sessions are pins. */
  get #canPin(): boolean {
    return this.canChange && mayPin(this.#self.value)
  }

  async #find(signal: AbortSignal): Promise<Row[]> {
    const search = this.#search === '' ? {} : { text: this.#search }
    const found = await list<typeof listGlyphs>('/api/v1/glyphs', search, signal)
    if (found.length > 0 || search.text === undefined) return found.toSorted((a, b) => a.name.localeCompare(b.name))
    // A role without a search index has no suggestions.
    const suggested = await get<typeof suggestGlyphs>('/api/v1/suggestions', search, signal).catch(() => undefined)
    return suggested?.suggestions ?? []
  }

  override connectedCallback(): void {
    super.connectedCallback()
    window.addEventListener('hashchange', this.#moved)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    window.removeEventListener('hashchange', this.#moved)
  }

  readonly #moved = (): void => this.requestUpdate()

  /** `#/practice/GLYPH` chooses a glyph by its name or its CID, but never during a session. */
  override updated(): void {
    const rows = this.#glyphs.value ?? []
    const linked = location.hash.split('/')[2]?.toLowerCase()
    const isLinked = ({ cid, name }: Row) => cid === linked || encodeURIComponent(name).toLowerCase() === linked
    const wanted = linked === this.#linked || this.#isPractising ? undefined : rows.find(isLinked)
    if (wanted !== undefined) this.#linked = linked
    const next = wanted ?? (this.#cid === undefined ? rows[0] : undefined)
    if (next !== undefined) this.#choose(next.cid)
    else this.#followVersion(rows)
    if (this.#awaited === undefined || this.#awaited !== this.#chosen.value?.cid) return
    this.#awaited = undefined
    this.querySelector<PracticeSession>('practice-session')?.begin()
  }

  /** A glyph that is changed or removed, also in another tab, leaves the list. Its next version usually has its name. */
  #followVersion(rows: readonly Row[]): void {
    const listed = (this.#listed = rows.find(({ cid }) => cid === this.#cid) ?? this.#listed)
    const isWhole = this.#search === '' && this.#glyphs.isCurrent && this.#glyphs.value !== undefined
    if (listed === undefined || listed.cid !== this.#cid || rows.includes(listed) || !isWhole || this.#isPractising)
      return
    this.#choose((rows.find(({ name }) => name === listed.name) ?? rows[0])?.cid)
  }

  /** A session with another glyph gives way when the gathering begins, and not before. */
  #follow({ detail: { cid, step } }: CustomEvent<Cue>): void {
    const isOther = cid !== this.#cid
    if (step === (isOther ? 'begin' : 'end')) this.querySelector<PracticeSession>('practice-session')?.end()
    this.#awaited = step === 'begin' ? cid : undefined
    if (step === 'begin' || (step === 'choose' && !this.#isPractising)) this.#choose(cid)
  }

  async #read(signal: AbortSignal): Promise<GlyphDocument | undefined> {
    const path = this.#cid
    if (path === undefined) return undefined
    if (path === this.#chosen.value?.cid) return this.#chosen.value
    return get<typeof getGlyph>('/api/v1/glyphs/get', { path }, signal)
  }

  override render(): TemplateResult {
    const { value: rows, error } = this.#glyphs
    const document = this.#chosen.isCurrent ? this.#chosen.value : undefined
    return html`<div
      class="practice ${this.#isPractising ? 'on' : ''}"
      @dragover=${(event: DragEvent) => event.preventDefault()}
      @drop=${this.#drop}
    >
      <header class="head">
        <h1>${this.#isPractising ? html`<bdi>${this.#chosen.value?.glyph.name}</bdi>` : t('Practice')}</h1>
        <input
          type="search"
          aria-label=${t('Search glyphs')}
          placeholder=${t('Search glyphs')}
          @input=${this.#searched}
        />
      </header>
      <practice-gatherings @cue=${this.#follow}></practice-gatherings>
      ${rows === undefined ? missing(error) : html`${problem(error)} ${this.#glyphList(rows)}`} ${this.#glyph()}
      ${this.#canPin && rows !== undefined ? this.#writing(document, rows) : nothing} ${this.#doing.result}
      <practice-reminders
        .canChange=${this.canChange}
        .chosen=${document && { cid: document.cid, name: document.glyph.name }}
      ></practice-reminders>
      <practice-past .canChange=${this.#canPin}></practice-past>
    </div>`
  }

  #writing(chosen: GlyphDocument | undefined, rows: readonly Row[]): TemplateResult {
    const write = (before?: GlyphDocument) => () => present(new GlyphDialog(before, (cid) => this.#choose(cid)))
    return html`<p class="actions">
      <button @click=${write()}>${t('Write a glyph')}</button>
      ${chosen && html`<button @click=${write(chosen)}>${t('Change this glyph')}</button> ${this.#removal(chosen)}`}
      ${rows.length === 0 ? nothing : this.#included('')}
    </p>`
  }

  #removal({ cid, glyph: { name } }: GlyphDocument): TemplateResult {
    const loss = t('The glyph {0} and its files are removed from all nodes of this cell.', name)
    return this.#doing.button(t('Remove this glyph…'), () => post<typeof removePin>('/api/v1/pins/rm', { path: cid }), {
      ask: { loss, verb: t('Remove permanently') },
      done: () => t('{0} is deleted.', name),
    })
  }

  #included(look: string): TemplateResult {
    const add = () => post<typeof addIncludedGlyphs>('/api/v1/glyphs/add-included', {})
    return this.#doing.button(t('Add the included glyphs'), add, {
      class: look,
      done: ({ added }) => t('Glyphs added: {0}.', added.length),
    })
  }

  #glyphList(rows: readonly Row[]): TemplateResult {
    if (rows.length === 0)
      return this.#search === '' ? this.#empty() : html`<p class="quiet">${t('No glyph matches these words.')}</p>`
    return html`<ul class="glyphs">
        ${rows.map(
          ({ cid, name, symbol, breath }) =>
            html`<li>
              <button aria-pressed=${cid === this.#cid} @click=${() => this.#choose(cid)}>
                <bdi class="symbol" aria-hidden="true">${symbol}</bdi> <bdi>${name}</bdi>
                <span class="quiet">${breath}</span>
              </button>
            </li>`,
        )}
      </ul>
      ${rows.map(({ name, reasons }) =>
        reasons === undefined
          ? nothing
          : html`<p class="quiet reasons">
              ${t('Suggested:')} <bdi><b>${name}</b></bdi
              >. <span lang="en">${reasons.join(' ')}</span>
            </p>`,
      )}`
  }

  #empty(): TemplateResult {
    return html`<div class="empty">
      <p>
        ${t('There are no glyphs here yet.')} ${t('A glyph is a short breathing exercise. Twelve come with Kairos.')}
      </p>
      ${this.#canPin ? this.#included('main') : nothing}
    </div>`
  }

  #glyph(): TemplateResult | typeof nothing {
    const { value: document, error } = this.#chosen
    if (document === undefined) return this.#cid === undefined ? nothing : missing(error)
    if (this.#guidance?.of !== document) this.#guidance = { of: document, element: guidanceOf(document.glyph.guidance) }
    const { name, harmony, languages } = document.glyph
    const about = html`<article lang=${languages?.[0] ?? nothing} dir="auto">
      <h2>${name}</h2>
      ${harmony === undefined ? nothing : html`<p class="quiet">${harmony}</p>`} ${this.#guidance.element}
    </article>`
    return html`${problem(error)}
      <practice-session
        ?inert=${document.cid !== this.#cid}
        .document=${document}
        .about=${about}
        .canChange=${this.canChange}
        .canKeep=${this.#canPin}
        @practising=${this.#practising}
      ></practice-session>`
  }

  #choose(cid: string | undefined): void {
    if (cid !== this.#cid) {
      this.#cid = cid
      this.#chosen.change()
    }
    this.#showChosen()
  }

  /** On a phone the glyphs are one long row. */
  #showChosen(): void {
    this.requestUpdate()
    const button = () => this.querySelector('.glyphs [aria-pressed=true]')
    void this.updateComplete.then(() => button()?.scrollIntoView({ inline: 'center', block: 'nearest' }))
  }

  #searched(event: InputEvent): void {
    this.#search = (event.target as HTMLInputElement).value.trim()
    this.#glyphs.change()
  }

  #practising({ detail }: CustomEvent<boolean>): void {
    this.#isPractising = detail
    this.#showChosen()
  }

  #drop(event: DragEvent): void {
    event.preventDefault()
    const file = event.dataTransfer?.files[0]
    if (file !== undefined) this.querySelector<PracticeSession>('practice-session')?.look(file)
  }
}

customElements.define('practice-room', PracticeRoom)
