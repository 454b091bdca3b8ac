import { html, type TemplateResult } from 'lit'
import type { JobDocument, listJobs } from '../../../../../compute/jobs/routes.ts'
import { list } from '../../api.ts'
import { count, date } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, noneYet, problem, Room, sentence } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'

const MAX_SHOWN = 50
/** Commands accept the beginning of an id. */
const SHORT_ID = 16
const STATES = {
  waiting: t('waiting'),
  assigned: t('assigned'),
  done: html`<span class="good">${t('done')}</span>`,
  failed: html`<span class="bad">${t('failed')}</span>`,
  cancelled: t('cancelled'),
  disputed: html`<span class="bad">${t('disputed')}</span>`,
}

/** The newest jobs of the cell. */
class JobList extends Room {
  readonly #jobs = new Live(this, (signal) => list<typeof listJobs>('/api/v1/jobs/ls', { stale: true }, signal), {
    everyMs: 2000,
  })

  override render(): TemplateResult | ReturnType<typeof missing> {
    const { value, error } = this.#jobs
    if (value === undefined) return missing(error)
    if (value.length === 0) return noneYet('kairos job new')
    const rows = value
      .slice(-MAX_SHOWN)
      .reverse()
      .map((job) => [job.name, STATES[job.state], job.node, date(job.changed), outcomeOf(job)])
    return html`${problem(error)}
    ${tableOf([t('Name'), t('State'), t('Node'), t('Since'), t('Output')], rows, [t('Node'), t('Since')])}
    ${value.length > MAX_SHOWN ? html`<p class="quiet">${t('Showing {0} of {1}.', MAX_SHOWN, count(value.length))}</p>` : ''}`
  }
}

function outcomeOf({ id, reason, result, log }: JobDocument): TemplateResult {
  const hasOutput = result !== null || log !== null
  return html`${reason === null ? '' : html`<p>${sentence(reason)}</p>`}
  ${hasOutput ? html`<code>kairos job logs ${id.slice(0, SHORT_ID)}</code>` : ''}`
}

customElements.define('job-list', JobList)
