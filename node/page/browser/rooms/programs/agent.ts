import { html, nothing, type PropertyValues, type TemplateResult } from 'lit'
import type { listFailed, moveAgent, readAgentLogs, retryFailed, showAgent } from '../../../../agents/routes.ts'
import { get, post } from '../../api.ts'
import { Action, Live } from '../../live.ts'
import { missing, problem, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { tableOf } from './table.ts'

/** The state, the log and the failed messages of one agent. */
class AgentDetails extends Room {
  static override properties = { ...Room.properties, name: { attribute: false } }
  declare name: string
  readonly #shown = new Live(this, (signal) => this.#load(signal), { everyMs: 2000, restMs: 100 })
  readonly #changing = new Action(this)

  async #load(signal: AbortSignal) {
    const { name } = this
    const [shown, { failed }] = await Promise.all([
      get<typeof showAgent>('/api/v1/agents/get', { name, stale: true }, signal),
      get<typeof listFailed>('/api/v1/agents/failed', { name, stale: true }, signal),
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
    const button = (label: string, work: () => Promise<unknown>) =>
      this.canChange
        ? html`<button ?disabled=${this.#changing.isBusy} @click=${() => this.#changing.run(work)}>${label}</button>`
        : nothing
    const values = Object.entries(state).map(([key, item]) => [key, html`<code>${JSON.stringify(item)}</code>`])
    const aside = failed.map(({ method, reason }) => [method, reason])
    return html`<header class="head">
        <h3>${name}</h3>
        ${failed.length === 0 ? nothing : button(t('Try the failed messages again'), () => post<typeof retryFailed>('/api/v1/agents/retry', { name }))}
        ${button(t('Move to another node'), () => post<typeof moveAgent>('/api/v1/agents/move', { name }))}
      </header>
      ${problem(this.#changing.error ?? error)}
      <p class="quiet">${t('Grants: {0}', agent.settings.allow?.join(', ') ?? '–')}</p>
      ${values.length === 0 ? nothing : tableOf([t('Key of the state'), 'JSON'], values)}
      ${aside.length === 0 ? nothing : tableOf([t('Set aside'), t('Reason')], aside)}
      ${lines.length === 0 ? nothing : html`<pre>${lines.map(({ time, text }) => `${time} ${text}`).join('\n')}</pre>`}`
  }
}
customElements.define('agent-details', AgentDetails)
