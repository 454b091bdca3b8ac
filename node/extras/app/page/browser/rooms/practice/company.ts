import { html, nothing, type TemplateResult } from 'lit'
import type { hidePractice, Person, showPractice } from '../../../../practice/company/routes.ts'
import type { queryMesh, QueryRow } from '../../../../../../ops/query/routes.ts'
import { post, queryOf, refusalOf, send, type ApiError } from '../../api.ts'
import { decimal } from '../../format.ts'
import { problemOfPart } from '../../room.ts'
import { t } from '../../words.ts'
import { PageElement } from '../../element.ts'
import { inStep, type Phasor } from './in-step.ts'
import { LEAST_BREATHS, type Listening } from './listening.ts'

const EVERY_MS = 3000
/** A person is dropped when their node has not answered for this long. */
const GONE_MS = 8000
/** The limit on names that are shown. */
const MAX_SHOWN = 30

interface Seen extends Person {
  /** Name of the node. */
  node: string
  /** Unix ms when it was last heard. */
  at: number
}

/**
 * Shows who else in the mesh is practising. Seeing others means being seen, so this element exists only with consent.
 */
class PracticeCompany extends PageElement {
  static override properties = {
    name: { attribute: false },
    glyph: { attribute: false },
    listening: { attribute: false },
    since: { attribute: false },
    cycleS: { attribute: false },
  }
  /** The name that the person has chosen. */
  declare name: string
  declare glyph: string
  declare listening: Listening | undefined
  /** The same as the pacer's `since`. */
  declare since: number
  declare cycleS: number
  readonly #id = Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('')
  readonly #others = new Map<string, Seen>()
  #timer = 0
  #error: ApiError | undefined

  override connectedCallback(): void {
    super.connectedCallback()
    this.#timer = window.setInterval(() => void this.#meet(), EVERY_MS)
    void this.updateComplete.then(() => this.#meet())
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    clearInterval(this.#timer)
    void post<typeof hidePractice>('/api/v1/practice/hide', { id: this.#id }).catch(() => undefined)
  }

  get #phasor(): Phasor | undefined {
    return this.listening?.phasorAt((performance.now() - this.since) / 1000)
  }

  /** A failure is retried shortly. An absent node is reported elsewhere. */
  async #meet(): Promise<void> {
    const heard = this.listening?.heard.length ?? 0
    const coherence = this.listening === undefined ? null : this.listening.coherence
    const self = { id: this.#id, name: this.name, glyph: this.glyph, coherence, breaths: heard, phasor: this.#phasor }
    this.#error = await post<typeof showPractice>('/api/v1/practice/show', self).then(() => undefined, refusalOf)
    // The question ends by its time limit whenever one node is slow.
    await this.#ask().catch(() => undefined)
    for (const [id, { at }] of this.#others) if (at < Date.now() - GONE_MS) this.#others.delete(id)
    this.requestUpdate()
  }

  /** Handles rows as they arrive, so that one slow node does not hide the others. */
  async #ask(): Promise<void> {
    const path: (typeof queryMesh)['path'] = '/api/v1/query'
    const signal = AbortSignal.timeout(EVERY_MS)
    const { body } = await send(`${path}${queryOf({ what: 'practice', all: true })}`, { signal })
    let rest = ''
    for await (const text of body!.pipeThrough(new TextDecoderStream()) as unknown as AsyncIterable<string>) {
      const lines = `${rest}${text}`.split('\n')
      rest = lines.pop()!
      for (const line of lines) this.#hear(JSON.parse(line) as QueryRow)
    }
  }

  #hear({ name: node, data }: QueryRow): void {
    const person = personIn(data)
    if (person === undefined || person.id === this.#id) return
    this.#others.set(person.id, { ...person, node, at: Date.now() })
    this.requestUpdate()
  }

  override render(): TemplateResult {
    const others = [...this.#others.values()].toSorted((a, b) => a.name.localeCompare(b.name))
    return html`<section class="company" aria-label=${t('Others who practise now')}>
      ${others.length === 0 ? html`<p class="quiet">${t('Nobody else is sharing a session now.')}</p>` : nothing}
      ${problemOfPart(this.#error)} ${this.#together(others)}
      <ul class="plain">
        ${others.slice(0, MAX_SHOWN).map(
          ({ name, node, glyph, coherence, breaths }) =>
            html`<li>
              <bdi><b>${name}</b></bdi> <span class="quiet"><bdi>${glyph}</bdi>, ${node}</span>
              ${
                coherence === null
                  ? nothing
                  : html`<meter min="0" max="1" .value=${coherence} aria-label=${t('Coherence')}></meter>
                      <span class=${breaths < LEAST_BREATHS ? 'quiet' : ''}>${decimal(coherence, 2)}</span>`
              }
            </li>`,
        )}
      </ul>
    </section>`
  }

  #together(others: readonly Seen[]): TemplateResult | typeof nothing {
    const phasors = [this.#phasor, ...others.map(({ phasor }) => phasor)].filter((one) => one !== undefined)
    const { together, of } = inStep(phasors, this.cycleS)
    if (of < 2) return nothing
    return html`<p><span class="value">${t('{0} of {1} in step', together, of)}</span></p>
      <p class="quiet">${t('This counts the people who follow the same rhythm with taps or a strap.')}</p>`
  }
}

/** Data from another node is untrusted. */
function personIn(data: unknown): Person | undefined {
  const { id, name, glyph, coherence, breaths, phasor } = (data ?? {}) as Partial<Record<keyof Person, unknown>>
  if (typeof id !== 'string' || typeof name !== 'string' || typeof glyph !== 'string') return undefined
  const value = typeof coherence === 'number' ? Math.min(1, Math.max(0, coherence)) : null
  const person = {
    id,
    name: name.slice(0, 40),
    glyph: glyph.slice(0, 200),
    coherence: value,
    breaths: Number(breaths) || 0,
  }
  const { re, im, cycleS } = (phasor ?? {}) as Phasor
  return [re, im, cycleS].every(Number.isFinite) ? { ...person, phasor: { re, im, cycleS } } : person
}

customElements.define('practice-company', PracticeCompany)
