import { html, type TemplateResult } from 'lit'
import type { fixedBy, proveEntry } from '../../../../../../records/journal/routes.ts'
import type { JournalRow } from '../../../../../../records/journal/schemas.ts'
import { describeEntry } from '../../../../../../records/journal/sentences.ts'
import type { DocumentOf } from '../../../../../../base/http/route.ts'
import { bytes, get } from '../../api.ts'
import { Dialog } from '../../dialog.ts'
import { count, date, list } from '../../format.ts'
import { Live } from '../../live.ts'
import { ended, missing } from '../../room.ts'
import { save } from '../../save.ts'
import type { Proven } from './proof.ts'
import { t } from '../../words.ts'

interface Proof extends Proven {
  file: Uint8Array
  fixed: DocumentOf<typeof fixedBy>
}

/** Shows one entry and the proof that it is unchanged. The page checks the proof itself and does not trust the node. */
export class EntryDialog extends Dialog {
  declare entry: JournalRow
  /** Puts names in the place of peer ids. */
  declare named: (text: string) => string
  readonly #proof = new Live<Proof>(this, async () => {
    const { index } = this.entry
    const [file, fixed, { proven }] = await Promise.all([
      bytes<typeof proveEntry>('/api/v1/journal/prove', { index }),
      get<typeof fixedBy>('/api/v1/journal/fixed', { index }),
      import('./proof.ts'),
    ])
    return { ...proven(file, t('The proof of entry {0}', index)), file, fixed }
  })

  heading = (): string => t('Entry {0}', count(this.entry.index))

  content(): TemplateResult {
    const { value: proof, error } = this.#proof
    const row = proof?.row ?? this.entry
    const { time, data, state } = row
    return html`<p><span class="quiet">${date(time)}</span> ${ended(this.named(describeEntry(row, t)))}</p>
      <pre tabindex="0">${JSON.stringify({ ...data, ...(state && { state }) }, null, 2)}</pre>
      ${proof === undefined ? missing(error) : this.#proved(proof)}`
  }

  #proved(proof: Proof): TemplateResult {
    const { height } = proof.fixed
    const fixed =
      height === null
        ? t('No epoch stored on this node anchors this entry yet.')
        : t('Epoch {0} anchors this entry, so any later change can be detected.', count(height))
    const keep = () => save(`entry-${proof.row.index}.tlog-proof`, new Blob([proof.file as Uint8Array<ArrayBuffer>]))
    return html`<p><span class="good">${t('Verified here.')}</span> ${signedBy(proof, this.named)} ${fixed}</p>
      <button @click=${keep}>${t('Save with its proof')}</button>`
  }
}

/** Who vouches for an entry. */
export function signedBy({ peerId, size, witnesses }: Proven, named: (text: string) => string): string {
  const checked =
    witnesses.length === 0 ? t('No witness has checked it yet.') : t('Checked by {0}.', named(list(witnesses)))
  return t('Signed by {0}, in a journal of {1} entries. {2}', named(peerId), count(size), checked)
}

customElements.define('entry-dialog', EntryDialog)
