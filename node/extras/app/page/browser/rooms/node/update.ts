import { html, nothing, type TemplateResult } from 'lit'
import type { showUpdate } from '../../../../../ops/update/routes.ts'
import { get } from '../../api.ts'
import { date } from '../../format.ts'
import { Live } from '../../live.ts'
import { ended, missing, problemOfPart, Room } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

const STATES = {
  running: ['watch', t('The cell is installing it on one member after the other.')],
  halted: ['bad', t('The update has halted.')],
  'rolling back': ['watch', t('The members are going back to the earlier release.')],
  'rolled back': ['watch', t('The update was rolled back.')],
  confirmed: ['good', t('The cell has confirmed the release.')],
}
const STEPS = {
  fetching: t('does not have the release yet'),
  staged: t('has the release, and runs the earlier program'),
  trying: t('restarts with the release'),
  passed: t('runs the release on trial'),
  done: t('is up to date'),
  failed: t('has failed'),
}

/** How far an update has come. Asking for it loads the feature, so the room shows this only while the status names one. */
class UpdateRollout extends Room {
  readonly #update = new Live(this, (signal) => get<typeof showUpdate>('/api/v1/update', {}, signal), { everyMs: 3000 })

  override render(): TemplateResult | typeof nothing {
    const { value, error } = this.#update
    if (value === undefined) return missing(error)
    if (value.rollout === null) return nothing
    const { version, state, reason, confirmsAt, members } = value.rollout
    const [tone, text] = STATES[state]
    const steps = state === 'confirmed' ? { ...STEPS, passed: t('has passed, and will keep the release') } : STEPS
    const rows = members.map(({ name, step, note }) => [name, note === null ? steps[step] : `${steps[step]}: ${note}`])
    return html`<h2>${t('Update to {0}', version)}</h2>
      ${problemOfPart(error)}
      <p>
        <span class=${tone}>${confirmsAt === null ? text : t('The trial ends on {0}.', date(confirmsAt))}</span>
        ${reason === null ? nothing : ended(reason)}
      </p>
      ${tableOf([t('Node'), t('State')], rows)}`
  }
}

customElements.define('update-rollout', UpdateRollout)
