import { html, nothing, type TemplateResult } from 'lit'
import type { cancelJob, JobDocument, jobLogs, listJobs, showJob } from '../../../../../compute/jobs/routes.ts'
import { Action } from '../../action.ts'
import { get, list, post } from '../../api.ts'
import { Dialog, present } from '../../dialog.ts'
import { count, date } from '../../format.ts'
import { Live } from '../../live.ts'
import { missing, noneYet, problem, Room, sentence } from '../../room.ts'
import { tableOf } from '../../table.ts'
import { t } from '../../words.ts'
import { open } from '../content/listing.ts'
import { hrefOf, placeAt } from '../content/places.ts'
import '../content/view.ts'

const MAX_SHOWN = 50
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
  readonly #jobs = new Live(this, (signal) => list<typeof listJobs>('/api/v1/jobs/ls', {}, signal), {
    everyMs: 2000,
  })
  readonly #cancelling = new Action(this)

  override render(): TemplateResult | ReturnType<typeof missing> {
    const { value, error } = this.#jobs
    if (value === undefined) return missing(error)
    if (value.length === 0) return noneYet('kairos job new')
    const rows = value
      .slice(-MAX_SHOWN)
      .reverse()
      .map((job) => [job.name, STATES[job.state], job.node, date(job.changed), this.#outcome(job)])
    return html`${problem(error)} ${this.#cancelling.result}
    ${tableOf([t('Name'), t('State'), t('Node'), t('Since'), t('Output')], rows, [t('Node'), t('Since')])}
    ${value.length > MAX_SHOWN ? html`<p class="quiet">${t('Showing {0} of {1}.', MAX_SHOWN, count(value.length))}</p>` : ''}`
  }

  #outcome(job: JobDocument): TemplateResult {
    const { id, name, state, reason, result, log } = job
    const show = () => present(new JobDialog(job))
    const cancel = () => post<typeof cancelJob>('/api/v1/jobs/cancel', { id })
    const ask = { loss: t('The job {0} ends without a result.', name), verb: t('Cancel the job') }
    const done = (now: JobDocument) => (now.state === 'cancelled' ? undefined : t('The job had already ended.'))
    const canCancel = this.canChange && (state === 'waiting' || state === 'assigned')
    return html`${reason === null ? nothing : html`<p>${sentence(reason)}</p>`}
    ${result !== null || log !== null || state === 'assigned' ? html`<button class="link" aria-label=${t('Show the output of {0}', name)} @click=${show}>${t('Show the output')}</button>` : nothing}
    ${canCancel ? this.#cancelling.button(t('Cancel the job…'), cancel, { ask, done, class: 'link' }) : nothing}`
  }
}

/** What a job has printed and written. */
class JobDialog extends Dialog {
  readonly #job: JobDocument
  readonly #output = new Live(
    this,
    async (signal) => {
      const logs = await get<typeof jobLogs>('/api/v1/jobs/logs', { id: this.#job.id }, signal)
      const stdout = logs.result === null ? undefined : await open(placeAt(`${logs.result}/stdout`), signal)
      const job = await get<typeof showJob>('/api/v1/jobs/status', { id: this.#job.id }, signal)
      return { ...logs, job, stdout: stdout?.self }
    },
    { everyMs: 2000 },
  )

  constructor(job: JobDocument) {
    super()
    this.#job = job
  }

  heading = (): string => t('Output of {0}', this.#job.name)

  content(): TemplateResult {
    const { value, error } = this.#output
    if (value === undefined) return html`${missing(error)}`
    const { stdout, stderr, result } = value
    const { state, exitCode, reason } = value.job
    return html`${problem(error)}
      <p>${STATES[state]}${exitCode ? ` · ${t('Exit code {0}', exitCode)}` : nothing}</p>
      ${reason === null ? nothing : html`<p>${sentence(reason)}</p>`}
      ${stdout?.size ? html`<content-view .entry=${stdout}></content-view>` : html`<p class="quiet">${t('The job has printed no result.')}</p>`}
      ${
        stderr === ''
          ? nothing
          : html`<h3>${t('Its log')}</h3>
              <pre tabindex="0" dir="auto">${stderr}</pre>`
      }
      ${result === null ? nothing : html`<p><a href=${hrefOf(placeAt(result))}>${t('Open the files of the result')}</a></p>`}`
  }
}

customElements.define('job-dialog', JobDialog)
customElements.define('job-list', JobList)
