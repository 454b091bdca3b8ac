import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type {
  listFailed,
  moveAgent,
  readAgentLogs,
  retryFailed,
  showAgent,
} from '../../../../../compute/agents/routes.ts'
import { get, post } from '../../api.ts'
import { clock } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

/** The state, the log and the failed messages of one agent. */
class AgentDetails extends Room {
  static override properties = { ...Room.properties, name: { attribute: false } }
  declare name: string
  readonly #shown = new Live(this, (signal) => this.#load(signal), { everyMs: 2000, restMs: 100 })
  readonly #changing = new Action(this)

  async #load(signal: AbortSignal) {
    const { name } = this
    const [shown, { failed }] = await Promise.all([
      get<typeof showAgent>('/api/v1/agents/get', { name }, signal),
      get<typeof listFailed>('/api/v1/agents/failed', { name }, signal),
    ])
    const isAway = shown.agent.state === 'unreachable'
    const { lines } = isAway ? { lines: [] } : await get<typeof readAgentLogs>('/api/v1/agents/logs', { name }, signal)
    return { ...shown, failed, lines }
  }

  override willUpdate(changed: PropertyValues): void {
    if (changed.has('name')) this.#shown.refresh()
  }

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#shown
    if (value?.agent.name !== this.name) return missing(error)
    const { agent, state, failed, lines } = value
    const { name } = this
    const { allow = [] } = agent.settings
    const log = lines.map(({ time, text }) => `${clock(Date.parse(time))} ${text}`).join('\n')
    const button = (label: string, work: () => Promise<unknown>) =>
      this.canChange ? this.#changing.button(label, work, { done: () => t('Done.') }) : nothing
    const values = Object.entries(state).map(([key, item]) => [key, html`<code>${JSON.stringify(item)}</code>`])
    const aside = failed.map(({ method, reason }) => [method, reason])
    return html`<header class="head">
        <h3>${name}</h3>
        ${failed.length === 0 ? nothing : button(t('Try the failed messages again'), () => post<typeof retryFailed>('/api/v1/agents/retry', { name }))}
        ${button(t('Move to another node'), () => post<typeof moveAgent>('/api/v1/agents/move', { name }))}
      </header>
      ${problem(error)} ${this.#changing.result}
      <p class="quiet">
        ${allow.length === 0 ? t('It has no rights outside its own state.') : t('Rights: {0}', allow.join(', '))}
      </p>
      ${values.length === 0 ? nothing : tableOf([t('Stored key'), t('Value')], values)}
      ${aside.length === 0 ? nothing : tableOf([t('Failed message'), t('Reason')], aside)}
      ${lines.length === 0 ? nothing : html`<pre tabindex="0">${log}</pre>`}`
  }
}
customElements.define('agent-details', AgentDetails)
