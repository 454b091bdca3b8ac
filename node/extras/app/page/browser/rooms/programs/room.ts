import { html, nothing, type TemplateResult } from 'lit'
import type { listAgents, listCollectives, AgentRow, CollectiveRow } from '../../../../../compute/agents/routes.ts'
import { get } from '../../api.ts'
import { Live } from '../../live.ts'
import { missing, noneYet, problem, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import './agent.ts'
import './functions.ts'
import './jobs.ts'
import './question.ts'

const STATES: Record<AgentRow['state'], string> = {
  awake: t('awake'),
  asleep: t('asleep'),
  paused: t('paused'),
  failing: t('failing'),
  unreachable: t('not reachable'),
}

/** The jobs, functions, agents and collectives of the cell. */
export default class ProgramsRoom extends Room {
  /** The collective whose members are listed, and the agent that is open. */
  #collective: string | undefined
  #agent: string | undefined
  readonly #all = new Live(this, (signal) => this.#load(signal), { everyMs: 2000, restMs: 100 })

  async #load(signal: AbortSignal) {
    const list = async (collective?: string) =>
      (await get<typeof listAgents>('/api/v1/agents', { collective }, signal)).agents
    const [agents, members, { collectives }] = await Promise.all([
      list(),
      this.#collective === undefined ? [] : list(this.#collective),
      get<typeof listCollectives>('/api/v1/collectives', {}, signal),
    ])
    return { agents, members, collectives }
  }

  override render(): TemplateResult {
    const { value, error } = this.#all
    if (value === undefined)
      return html`<h1>${t('Programs')}</h1>
        ${missing(error)}`
    const { agents, members, collectives } = value
    return html`<h1>${t('Programs')}</h1>
      ${problem(error)}
      <section>
        <h2>${t('Jobs')}</h2>
        <p class="quiet">${t('A job runs a program once, in a sandbox on a node of the cell.')}</p>
        <job-list .canChange=${this.canChange}></job-list>
      </section>
      <section>
        <h2>${t('Functions')}</h2>
        <p class="quiet">${t('A function is a script that answers web requests on every full node of the cell.')}</p>
        <function-list></function-list>
      </section>
      <section>
        <h2>${t('Agents')}</h2>
        <p class="quiet">
          ${t('An agent is a script that keeps its state and reacts to messages, events and timers.')}
        </p>
        ${agents.length === 0 ? noneYet('kairos agent new') : this.#agents(agents)}
      </section>
      <section>
        <h2>${t('Collectives')}</h2>
        <p class="quiet">${t('A collective is a group of agents that are asked together.')}</p>
        ${collectives.length === 0 ? noneYet('kairos collective start') : this.#collectives(collectives)}
        ${members.length === 0 ? nothing : html`<collective-question .name=${this.#collective}></collective-question>${this.#agents(members)}`}
      </section>`
  }

  #agents(agents: AgentRow[]): TemplateResult {
    const open = (name: string): void => {
      this.#agent = this.#agent === name ? undefined : name
      this.requestUpdate()
    }
    const rows = agents.map(({ name, node, state, reason, steps, waiting, failed }) => [
      html`<button class="link" aria-expanded=${this.#agent === name} @click=${() => open(name)}>${name}</button>`,
      html`<span class=${reason === null ? '' : 'bad'}>${STATES[state]}${reason === null ? '' : `: ${reason}`}</span>`,
      node,
      steps,
      waiting,
      failed,
    ])
    const isOpen = agents.some(({ name }) => name === this.#agent)
    return html`${tableOf([t('Name'), t('State'), t('Node'), t('Steps'), t('Waiting messages'), t('Failed messages')], rows, [t('Steps'), t('Waiting messages')])}
    ${isOpen ? html`<agent-details .name=${this.#agent} .canChange=${this.canChange}></agent-details>` : nothing}`
  }

  #collectives(collectives: CollectiveRow[]): TemplateResult {
    const open = (name: string): void => {
      this.#collective = this.#collective === name ? undefined : name
      this.#all.refresh()
    }
    const rows = collectives.map(({ name, members, count, settings, scaling }) => [
      html`<button class="link" aria-expanded=${this.#collective === name} @click=${() => open(name)}>${name}</button>`,
      scaling === undefined
        ? members === count
          ? members
          : t('{0} of {1}', members, count)
        : t('{0} active, at most {1}; {2} messages wait', scaling.active, scaling.max, scaling.waiting),
      settings.methods.join(', '),
    ])
    return tableOf([t('Name'), t('Members'), t('Methods')], rows)
  }
}
customElements.define('programs-room', ProgramsRoom)
