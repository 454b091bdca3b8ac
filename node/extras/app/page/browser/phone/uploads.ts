import { html, nothing, type TemplateResult } from 'lit'
import { nameOf } from '../../../../files/folders/sync/tree.ts'
import { confirmed } from '../confirm.ts'
import { bytes } from '../format.ts'
import { icon } from '../icons.ts'
import { problem } from '../room.ts'
import { t } from '../words.ts'
import { phone } from './link.ts'
import type { UploadRow } from './messages.ts'
import { explained } from './problems.ts'

const SHOWN = 5
const ORDER: readonly UploadRow['step'][] = ['failed', 'encrypting', 'sending', 'shared', 'waiting', 'done']

const discard = (rows: UploadRow[]): Promise<void> =>
  phone.call(
    'discard',
    rows.map(({ id }) => id),
  )
/** A photo that was taken for the upload exists nowhere else. */
const giveUp = async (rows: UploadRow[]): Promise<unknown> =>
  (await confirmed({ loss: t('Give up the upload? The copy in the queue is deleted.'), verb: t('Give up') })) &&
  discard(rows)
const isRenamed = ({ name, savedAs = name }: UploadRow): boolean => nameOf(savedAs) !== name

function wordsFor(row: UploadRow, isConnected: boolean): string {
  if (row.step === 'done') return isRenamed(row) ? t('Saved at home as {0}', nameOf(row.savedAs!)) : t('Saved at home')
  if (row.step === 'failed') return t('Not uploaded')
  if (row.step === 'shared') return t('Choose a place for it')
  if (row.step === 'encrypting') return t('Encrypting…')
  if (!isConnected) return t('Waiting for a connection')
  return row.step === 'sending' ? t('Sending…') : t('Waiting for its turn')
}

function rowOf(row: UploadRow, isConnected: boolean): TemplateResult {
  const { id, name, size, step, progress } = row
  const words = wordsFor(row, isConnected)
  const isRunning = step === 'encrypting' || step === 'sending'
  return html`<li>
    <div class="entry">
      ${icon(step === 'done' ? 'done' : 'upload')}
      <span
        ><bdi>${name}</bdi><small class=${step === 'done' ? 'good' : 'quiet'}>${bytes(size)} · ${words}</small></span
      >
      ${step === 'failed' ? html`<button class="link" @click=${() => phone.call('retry', id)}>${t('Try again')}</button>` : nothing}
      ${step === 'done' ? nothing : html`<button class="link" @click=${() => giveUp([row])}>${t('Give up')}</button>`}
    </div>
    ${isRunning ? html`<progress aria-label=${words} value=${progress}></progress>` : nothing}
    ${row.problem !== undefined && (step === 'failed' || isConnected) ? problem(explained(row.problem)) : nothing}
  </li>`
}

/** The queue. A file that got another name is always shown, because the person must learn of it. */
export function uploadList(rows: UploadRow[], isConnected: boolean): TemplateResult | typeof nothing {
  if (rows.length === 0) return nothing
  const [done, shared] = [rows.filter(({ step }) => step === 'done'), rows.filter(({ step }) => step === 'shared')]
  const sorted = rows.toSorted((a, b) => ORDER.indexOf(a.step) - ORDER.indexOf(b.step))
  const shown = sorted.filter((row, index) => index < SHOWN || isRenamed(row))
  return html`<section aria-label=${t('Uploads')}>
    <div class="head">
      <h2 aria-live="polite">${t('{0} of {1} uploaded', done.length, rows.length)}</h2>
      ${shared.length > 1 ? html`<button class="link" @click=${() => giveUp(shared)}>${t('Give up the shared files')}</button>` : nothing}
      ${done.length === 0 ? nothing : html`<button class="link" @click=${() => discard(done)}>${t('Hide finished')}</button>`}
    </div>
    <ul class="entries">
      ${shown.map((row) => rowOf(row, isConnected))}
    </ul>
    ${done.length + shared.length < rows.length ? html`<p class="quiet">${t('Uploads run only while this page is open, and continue when you return.')}</p>` : nothing}
  </section>`
}
