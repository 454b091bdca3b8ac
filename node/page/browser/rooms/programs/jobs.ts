import { html, type TemplateResult } from 'lit'
import type { listJobs } from '../../../../jobs/routes.ts'
import { list } from '../../api.ts'
import { Live } from '../../live.ts'
import { missing, Room } from '../../room.ts'
import { t } from '../../words.ts'
import { tableOf } from './table.ts'

const MAX_SHOWN = 50
const STATES = {
  waiting: t('waits'),
  assigned: t('is assigned'),
  done: t('is done'),
  failed: t('has failed'),
  cancelled: t('was cancelled'),
  disputed: t('is disputed'),
}

/** The newest jobs of the cell. */
class JobList extends Room {
  readonly #jobs = new Live(this, (signal) => list<typeof listJobs>('/api/v1/jobs/ls', { stale: true }, signal), {
    everyMs: 2000,
  })

  override render(): TemplateResult | ReturnType<typeof missing> {
    const { value, error } = this.#jobs
    if (value === undefined) return missing(error)
    if (value.length === 0) return html`<p class="quiet">${t('None yet.')} <code>kairos job new</code></p>`
    const rows = value
      .slice(-MAX_SHOWN)
      .reverse()
      .map(({ name, node, state, reason, result }) => [name, node, STATES[state], reason ?? result])
    return tableOf([t('Name'), t('Node'), t('Condition'), t('Result or reason')], rows)
  }
}
customElements.define('job-list', JobList)
