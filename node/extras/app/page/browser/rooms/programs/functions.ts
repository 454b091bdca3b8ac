import { html, nothing, type TemplateResult } from 'lit'
import type { listFunctions, readFunctionLogs, showFunctionUrl } from '../../../../../compute/functions/routes.ts'
import { get } from '../../api.ts'
import { clock, date } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, noneYet, problem, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

/** The functions of the cell, and the address and the log of the one that is open. */
class FunctionList extends Room {
  #open: string | undefined
  readonly #all = new Live(this, (signal) => this.#load(signal), { everyMs: 2000, restMs: 100 })

  async #load(signal: AbortSignal) {
    const { functions } = await get<typeof listFunctions>('/api/v1/functions', {}, signal)
    const name = functions.find((one) => one.name === this.#open)?.name
    if (name === undefined) return { functions, details: undefined }
    const [{ lines }, address] = await Promise.all([
      get<typeof readFunctionLogs>('/api/v1/functions/logs', { name }, signal),
      // A node that serves no functions has no address for them.
      get<typeof showFunctionUrl>('/api/v1/functions/url', { name }, signal).catch(() => undefined),
    ])
    return { functions, details: { name, lines, url: address?.url } }
  }

  override render(): TemplateResult | ReturnType<typeof missing> {
    const { value, error } = this.#all
    if (value === undefined) return missing(error)
    const { functions, details } = value
    if (functions.length === 0) return noneYet('kairos function deploy')
    const toggle = (name: string): void => {
      this.#open = this.#open === name ? undefined : name
      this.#all.refresh()
    }
    const rows = functions.map(({ name, version, time, allow, suspension }) => [
      html`<button class="link" aria-expanded=${details?.name === name} @click=${() => toggle(name)}>${name}</button>`,
      version,
      date(time),
      suspension === null ? allow.join(', ') : html`<span class="bad">${suspension}</span>`,
    ])
    const log = details?.lines.map(({ time, text }) => `${clock(Date.parse(time))} ${text}`).join('\n')
    return html`${problem(error)} ${tableOf([t('Name'), t('Version'), t('Since'), t('Rights')], rows, [t('Since')])}
    ${details?.url === undefined ? nothing : html`<p><a href=${details.url} target="_blank" rel="noreferrer">${details.url}</a></p>`}
    ${log ? html`<pre tabindex="0">${log}</pre>` : nothing}`
  }
}
customElements.define('function-list', FunctionList)
