import { html, nothing, type TemplateResult } from 'lit'
import { live } from 'lit/directives/live.js'
import type { explainConfig, setLogLevel, showLog } from '../../../../../../ops/admin/routes.ts'
import type { Finding } from '../../../../../../base/host/findings.ts'
import type { RowOf } from '../../../../../../base/http/route.ts'
import type { runDoctor, showStatus } from '../../../../../../ops/status/routes.ts'
import { get, list, post } from '../../api.ts'
import { showDialog } from '../../dialog.ts'
import { bytes, clock, duration, plural } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing, problem, Room, sentence, withCommands } from '../../room.ts'
import { askPush } from '../../push/own-node.ts'
import '../../push/switch.ts'
import { folderNamer } from '../mesh/folder-names.ts'
import './clock.ts'
import './tokens.ts'
import './update.ts'
import { t } from '../../words.ts'

type Key = RowOf<typeof explainConfig>
type LogLine = Record<string, unknown>

const LEVELS = ['debug', 'info', 'warn', 'error'] as const
/** The number of log lines that are shown, newest first. */
const MAX_LINES = 200

/** The node itself: what is wrong with it and what to do, how it is configured, and what it logs. */
export default class NodeRoom extends Room {
  readonly #status = new Live(this, (signal) => get<typeof showStatus>('/api/v1/status', {}, signal), {
    kept: 'status',
    everyMs: 5000,
  })
  readonly #doctor = new Live(
    this,
    async (signal) => (await get<typeof runDoctor>('/api/v1/doctor', {}, signal)).findings,
    { kept: 'doctor', on: ['cell', 'pin'], restMs: 5000, everyMs: 30_000 },
  )
  readonly #folderNamer = new Live(this, folderNamer, { everyMs: 30_000 })
  readonly #keys = new Live(this, (signal) => list<typeof explainConfig>('/api/v1/config/keys', {}, signal), {
    kept: 'keys',
    everyMs: 10_000,
  })
  readonly #log = new Live(
    this,
    async (signal) => (this.canChange ? get<typeof showLog>('/api/v1/log', {}, signal) : undefined),
    { everyMs: 2000 },
  )
  readonly #setting = new Action(this)
  readonly #opening = new Action(this)
  #search = ''
  #least: (typeof LEVELS)[number] = 'info'

  override render(): TemplateResult {
    const status = this.#status.value
    if (status === undefined) return html`${missing(this.#status.error)}`
    const { name, role, cell, version, uptimeSeconds, memory, peerId, addresses } = status
    return html`<h1>${name}</h1>
      <p class="quiet">
        ${t('Role {0}, cell {1}, version {2}, up for {3}, {4} of RAM', role, cell, version, duration(uptimeSeconds), bytes(memory.rssBytes))}
      </p>
      ${status.lines?.some(({ label }) => label === 'update') ? html`<section><update-rollout></update-rollout></section>` : nothing}
      <section>${this.#health()}</section>
      ${this.#risks()}
      ${this.canChange && (role === 'full' || role === 'light') ? html`<section><push-switch .call=${askPush}></push-switch></section>` : nothing}
      ${
        this.canChange && role === 'full'
          ? html`<section>
              <header class="head">
                <h2>HTTPS</h2>
                ${this.#opening.button(t('Set up HTTPS'), () => showDialog(() => import('../mesh/https.ts')))}
              </header>
              ${this.#opening.result}
              <p class="quiet">
                ${status.lines?.find(({ label }) => label === 'https')?.text ?? t('Phones and links to files need it on one node of the cell.')}
              </p>
            </section>`
          : nothing
      }
      <section><mesh-clock></mesh-clock></section>
      <section>
        <h2>${t('Addresses')}</h2>
        <ul class="plain">
          ${addresses.length === 0 ? html`<li><code>${peerId}</code></li>` : nothing}
          ${addresses.map((address) => html`<li><code>${address}</code></li>`)}
        </ul>
      </section>
      ${role === 'full' ? html`<section><token-list .canChange=${this.canChange}></token-list></section>` : nothing}
      <section>${this.#configuration()}</section>
      <section>${this.#lines()}</section>`
  }

  #health(): TemplateResult {
    const { value, error } = this.#doctor
    if (value === undefined)
      return html`<h2>${t('Health')}</h2>
        ${missing(error)}`
    const health = value.filter(({ isRisk }) => isRisk !== true)
    const wrong = health.filter(({ ok }) => !ok)
    const better = health.filter(({ ok, remedy }) => ok && remedy !== undefined)
    const fine = health.filter(({ ok, remedy }) => ok && remedy === undefined)
    return html`<h2>${t('Health')}</h2>
      ${problem(error)}
      <ul class="findings">
        ${wrong.map((one) => this.#finding(one, 'bad'))}
        ${better.map((one) => this.#finding(one, one.isAdvice || one.waitsFor ? 'quiet' : 'watch'))}
      </ul>
      <details>
        <summary>${t('{0} found nothing wrong', plural(fine.length, t('check'), t('checks')))}</summary>
        <ul class="findings">
          ${fine.map((one) => this.#finding(one, 'good'))}
        </ul>
      </details>`
  }

  #risks(): TemplateResult | typeof nothing {
    const risks = this.#doctor.value?.filter(({ isRisk }) => isRisk === true) ?? []
    if (risks.length === 0) return nothing
    return html`<section>
      <h2>${t('If this machine died now')}</h2>
      <ul class="findings">
        ${risks.map((one) => this.#finding(one, one.remedy === undefined ? 'good' : one.isAdvice ? 'quiet' : 'watch'))}
      </ul>
    </section>`
  }

  #finding({ check, message, remedy }: Finding, tone: string): TemplateResult {
    const told = (text: string) => withCommands(sentence(this.#folderNamer.value?.(text) ?? text))
    return html`<li>
      <span class=${tone}>${check}</span> ${told(message)}
      ${remedy === undefined ? nothing : html`<p class="quiet">${told(remedy)}</p>`}
    </li>`
  }

  #configuration(): TemplateResult {
    const { value, error } = this.#keys
    const wanted = value?.filter((key) => `${key.key} ${key.description}`.toLowerCase().includes(this.#search))
    const isChanged = ({ value, saved, default: initial }: Key) =>
      saved !== undefined || JSON.stringify(value) !== JSON.stringify(initial)
    const shown = this.#search === '' ? wanted?.filter(isChanged) : wanted
    return html`<h2>${t('Configuration')}</h2>
      <p class="quiet">
        ${this.#search === '' ? t('These keys differ from their defaults. ') : nothing}
        ${withCommands(t('`kairos config set KEY VALUE` changes a key; the change applies at the next start.'))}
      </p>
      <input
        type="search"
        class="search"
        aria-label=${t('Search all keys')}
        placeholder=${t('Search all {0} keys', value?.length ?? '')}
        @input=${this.#searched}
      />
      ${shown === undefined ? missing(error) : html`<dl class="keys">${shown.map(explained)}</dl>`}
      ${shown?.length === 0 && this.#search !== '' ? html`<p class="none">${t('No key matches these words.')}</p>` : nothing}`
  }

  #lines(): TemplateResult {
    if (!this.canChange)
      return html`<h2>${t('Log')}</h2>
        <p class="quiet">${t('The log is not available on a read-only page.')}</p>`
    const { value, error } = this.#log
    const lines = value?.lines.filter(({ level }) => LEVELS.indexOf(level as 'info') >= LEVELS.indexOf(this.#least))
    return html`<header class="head">
        <h2>${t('Log')}</h2>
        <div class="line">
          <label
            >${t('Show from')}
            <select @change=${this.#chooseLeast}>
              ${levels(this.#least)}
            </select></label
          >
          <label
            >${t('Write from')}
            <select @change=${this.#setLevel}>
              ${levels(value?.level)}
            </select></label
          >
        </div>
      </header>
      ${this.#setting.result} ${lines === undefined ? missing(error) : problem(error)}
      ${lines?.length === 0 ? html`<p class="quiet">${t('There are no recent log lines at this level.')}</p>` : nothing}
      <ol class="log">
        ${lines?.slice(-MAX_LINES).toReversed().map(line)}
      </ol>`
  }

  #searched(event: InputEvent): void {
    this.#search = (event.target as HTMLInputElement).value.trim().toLowerCase()
    this.requestUpdate()
  }

  #chooseLeast(event: Event): void {
    this.#least = (event.target as HTMLSelectElement).value as 'info'
    this.requestUpdate()
  }

  #setLevel(event: Event): void {
    const level = (event.target as HTMLSelectElement).value as 'info'
    void this.#setting.run(() => post<typeof setLogLevel>('/api/v1/log/level', { level }), {
      name: t('Log'),
      done: () => t('The node now writes its log from the level {0} on, until it stops.', level),
    })
  }
}

function explained({ key, value, saved, allowed, description }: Key): TemplateResult {
  const text = (one: unknown) => (typeof one === 'string' ? one : JSON.stringify(one))
  return html`<dt><code>${key}</code></dt>
    <dd>
      <code>${text(value)}</code>
      ${saved === undefined ? nothing : html`<b class="watch">${t('It becomes {0} at the next start.', text(saved))}</b>`}
      <p class="quiet">${withCommands(description)} ${allowed === 'text' ? nothing : t('Takes {0}.', allowed)}</p>
    </dd>`
}

/** `live` puts the true level back after a change that has failed. */
function levels(chosen = 'info'): TemplateResult[] {
  return [...new Set([...LEVELS, chosen])].map(
    (level) => html`<option .selected=${live(level === chosen)}>${level}</option>`,
  )
}

function line({ level, time, component, msg, ...fields }: LogLine): TemplateResult {
  const more = Object.entries(fields).map(
    ([name, value]) => `${name}: ${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  const tone = level === 'error' ? 'bad' : level === 'warn' ? 'watch' : ''
  return html`<li>
    <time class="quiet">${clock(Date.parse(String(time)))}</time>
    <span class=${tone}>${sentence(String(msg))}</span>
    <span class="quiet">${String(component).replace('kairos:', '')} ${more.join(', ')}</span>
  </li>`
}

customElements.define('node-room', NodeRoom)
