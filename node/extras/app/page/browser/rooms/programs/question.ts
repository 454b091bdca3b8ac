import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type { showQuestion, Verdict } from '../../../../../compute/agents/routes.ts'
import { get } from '../../api.ts'
import { clock } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, noneYet, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

const SHOWN_ANSWERS = 100
const SHOWN_CHARS = 500

function code(value: unknown): TemplateResult {
  const text = JSON.stringify(value)
  return html`<code>${text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}…` : text}</code>`
}

function agreement({ vote, isDecided, answer, answers, asked, tally }: Verdict): TemplateResult {
  const decision = isDecided ? html`${t('Result')}: ${code(answer)}` : t('The collective reached no decision.')
  return html`<p class=${isDecided ? '' : 'bad'}>${vote === 'all' ? nothing : decision}</p>
    <p>
      ${t('{0} of {1} answered, and {2} gave the most frequent answer.', answers.length, asked, tally[0]?.votes ?? 0)}
    </p>`
}

/** The last question to a collective, with its answers and their agreement. */
class CollectiveQuestion extends Room {
  static override properties = { ...Room.properties, name: { attribute: false } }
  declare name: string
  readonly #shown = new Live(this, (signal) => this.#load(this.name, signal), { everyMs: 2000, restMs: 100 })

  async #load(name: string, signal: AbortSignal) {
    return { name, ...(await get<typeof showQuestion>('/api/v1/collectives/question', { name }, signal)) }
  }

  override willUpdate(changed: PropertyValues): void {
    if (changed.has('name')) this.#shown.refresh()
  }

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#shown
    if (value?.name !== this.name) return missing(error)
    const heading = html`<h3>${t('The last question from this node')}</h3>`
    if (value.question === null) return html`${heading}${noneYet(`kairos collective ask ${this.name}`)}`
    const { method, arg, by, time, verdict } = value.question
    const rows = [
      ...verdict.missing.map(({ member, message }) => [member, html`<span class="bad">${message}</span>`]),
      ...verdict.answers.map(({ member, answer }) => [member, code(answer)]),
    ]
    const tally = verdict.tally.map(({ answer, votes }) => [code(answer), votes])
    return html`${heading}
      <p>${clock(Date.parse(time))} ${by}: <code>${method}</code> ${arg === undefined ? nothing : code(arg)}</p>
      ${agreement(verdict)} ${tally.length === 0 ? nothing : tableOf([t('Answer'), t('Votes')], tally)}
      <details>
        <summary>${t('Answers by member ({0} of {1})', Math.min(rows.length, SHOWN_ANSWERS), rows.length)}</summary>
        ${tableOf([t('Name'), t('Answer')], rows.slice(0, SHOWN_ANSWERS))}
      </details>`
  }
}
customElements.define('collective-question', CollectiveQuestion)
