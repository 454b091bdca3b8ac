import { html, nothing, type TemplateResult } from 'lit'
import { clock, count, list, plural } from '../format.ts'
import { Action } from '../action.ts'
import { sentence } from '../room.ts'
import { saveFile } from './fetch-button.ts'
import { light } from './link.ts'
import type { LightEpoch, LightError, LightState } from './messages.ts'
import { t } from '../words.ts'
import { PageElement } from '../element.ts'

const LOOK_MS = 15_000
const joining = () => import('./joining.ts')

/** This browser as a node of its own. */
class LightPanel extends PageElement {
  static override properties = { canChange: { attribute: false } }
  declare canChange: boolean
  readonly #doing = new Action(this)
  #lookedMs = -Infinity
  readonly #changed = () => {
    this.requestUpdate()
    if (light.state?.name && light.state.connected.length === 0) void this.#lookForOthers()
  }

  override connectedCallback(): void {
    super.connectedCallback()
    light.addEventListener('change', this.#changed)
  }

  override disconnectedCallback(): void {
    super.disconnectedCallback()
    light.removeEventListener('change', this.#changed)
  }

  override render(): TemplateResult {
    const { state } = light
    return html`<section>
      <h2>${t('This browser')}</h2>
      ${state === undefined || state.name === null ? this.#outside() : this.#inside(state)} ${this.#doing.result}
    </section>`
  }

  async #lookForOthers(): Promise<void> {
    if (performance.now() - this.#lookedMs < LOOK_MS) return
    this.#lookedMs = performance.now()
    await joining()
      .then(({ meetOthers }) => meetOthers())
      .catch(() => undefined)
  }

  #outside(): TemplateResult {
    const { problem: why = null } = light.state ?? {}
    if (!light.isPossible)
      return html`<p class="quiet">
        ${t('This browser can join as a node if the page is served over TLS or from this machine.')}
      </p>`
    if (light.state === undefined && light.joinedAs !== null)
      return html`<p><b>${light.joinedAs}</b> ${t('is a light node, which has not started yet.')}</p>`
    return html`<p>
        ${t('This browser can join as a light node. It then receives reports directly, and stays in the mesh when this node stops.')}
      </p>
      ${wrong(why)}
      ${this.canChange ? this.#doing.button(t('Join with this browser'), async () => (await joining()).join()) : nothing}`
  }

  #inside({ name, peerId, connected, signals, epoch, problem: why }: LightState): TemplateResult {
    const heard = plural(signals, t('signal'), t('signals'))
    return html`<p>
        <b>${name}</b>
        ${t('is a light node. It is connected to {0}.', plural(connected.length, t('node'), t('nodes')))}
        ${signals === 0 ? t('It receives no signal.') : t('It receives reports from {0}.', heard)}
      </p>
      ${epoch === null ? nothing : verified(epoch)} ${wrong(why)}
      <p class="quiet">
        ${connected.length === 0 ? t('It is looking for other nodes.') : t('Connected: {0}.', list(connected))}
      </p>
      <form class="line" @submit=${this.#doing.submit((field) => saveFile(field('path')))}>
        <input name="path" aria-label=${t('CID of a file')} placeholder=${t('CID of a file')} required />
        <button>${t('Fetch')}</button>
      </form>
      ${this.#doing.button(t('Leave the mesh'), async () => (await joining()).leave(peerId!, name!), { ask: { loss: t('This browser forgets its key, and stops being a node. To be one again, it must join anew.'), verb: t('Leave the mesh') } })}`
  }
}

const wrong = (why: LightError | null): TemplateResult | typeof nothing =>
  why === null
    ? nothing
    : html`<p class="watch">${sentence(why.message)} ${why.hint === undefined ? nothing : sentence(why.hint)}</p>`

function verified({ height, time, signed, trust, recovery }: LightEpoch): TemplateResult {
  const from = trust === 'genesis' ? t('starting from the genesis') : t('starting from a checkpoint of its own cell')
  return html`<p>
    ${t('It has verified epoch {0} of {1}, {2}.', count(height), clock(time), from)}
    <b class="good">${t('Signed by {0} % of the voting power', Math.round(signed * 100))}.</b>
    ${recovery === undefined ? nothing : t('The chain halted after epoch {0}, and its operators recovered it at epoch {1}.', count(recovery.after), count(recovery.height))}
  </p>`
}

customElements.define('light-panel', LightPanel)
