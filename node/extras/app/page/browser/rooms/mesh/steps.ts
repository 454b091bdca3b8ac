import { html, nothing, type TemplateResult } from 'lit'
import type { listFolders } from '../../../../../files/folders/device/routes.ts'
import type { StatusDocument } from '../../../../../../ops/status/schemas.ts'
import type { listSignals } from '../../../../../../sensing/signals/routes.ts'
import { storedAs } from '../../address.ts'
import { get } from '../../api.ts'
import { showDialog } from '../../dialog.ts'
import { icon, type Icon } from '../../icons.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { Room } from '../../room.ts'
import { t } from '../../words.ts'

const HIDDEN = storedAs('first steps hidden')
/** A mesh with more nodes than this is no longer new. */
const MAX_NODES = 5

/** Witnesses and relays have no folders and no signals, and a sensor or a guest may do little else than what it was invited for. */
export function isNewcomer({ role, allow }: StatusDocument, nodes: number): boolean {
  const canBegin = role === 'full' || (role === 'light' && (allow?.includes('pin.own') ?? true))
  return canBegin && nodes <= MAX_NODES && localStorage.getItem(HIDDEN) === null
}

/** What a person can do first. It is shown until the mesh has a folder, a second node and a signal, or until it is hidden. */
class FirstSteps extends Room {
  static override properties = {
    canInvite: { attribute: false },
    nodes: { attribute: false },
    hasRhythm: { attribute: false },
  }
  declare canInvite: boolean
  declare nodes: number
  declare hasRhythm: boolean
  readonly #opening = new Action(this)
  readonly #has = new Live(
    this,
    async (signal) => {
      const [{ folders }, { signals }] = await Promise.all([
        get<typeof listFolders>('/api/v1/folders', {}, signal),
        get<typeof listSignals>('/api/v1/signals', {}, signal),
      ])
      return { folder: folders.length > 0, signal: signals.length > 0 }
    },
    { kept: 'first steps', everyMs: 30_000 },
  )

  override render(): TemplateResult | typeof nothing {
    const has = this.#has.value
    if (has === undefined || localStorage.getItem(HIDDEN) !== null) return nothing
    const [hasFolder, hasCompany, hasSignal] = [has.folder, this.nodes > 1, has.signal || this.hasRhythm]
    if (hasFolder && hasCompany && hasSignal) return nothing
    const button = (label: string, load: Parameters<typeof showDialog>[0]) =>
      this.#opening.button(label, () => showDialog(load), { class: 'link' })
    const folder = button(t('Add a folder'), () => import('../content/add-folder.ts'))
    const invite = button(t('Invite a machine'), () => import('./invite.ts'))
    const signal = button(t('Add a signal'), () => import('../coherence/add-signal.ts'))
    return html`<section aria-labelledby="first-steps">
      <header class="head">
        <h2 id="first-steps">${t('First steps')}</h2>
        <button class="link" @click=${this.#hide}>${t('Hide these steps')}</button>
      </header>
      <ul class="steps">
        ${step('private', folder, t('Keep your files encrypted, with their earlier versions.'), hasFolder)}
        ${this.canInvite ? step('machine', invite, t('Send a link to a laptop or a server, and share a folder with it.'), hasCompany) : nothing}
        ${step('signal', signal, t('Connect a sensor, and see whether your sites move together.'), hasSignal)}
        ${step('glyph', html`<a href="#/practice">${t('Practise')}</a>`, t('Breathe with a guide for a few minutes.'), false)}
      </ul>
      ${this.#opening.result}
    </section>`
  }

  #hide(): void {
    localStorage.setItem(HIDDEN, 'yes')
    this.closest('main')?.focus()
    this.requestUpdate()
  }
}

function step(picture: Icon, action: TemplateResult, text: string, isDone: boolean): TemplateResult {
  return html`<li class="named">
    ${icon(isDone ? 'done' : picture)}
    <div>
      ${action} ${isDone ? html`<span class="good">${t('done')}</span>` : nothing}
      <p class="quiet">${text}</p>
    </div>
  </li>`
}

customElements.define('first-steps', FirstSteps)
