import { html, nothing, type TemplateResult } from 'lit'
import type { exportEpoch, showEpoch } from '../../../../../../mesh/chain/routes.ts'
import type { EpochDocument } from '../../../../../../mesh/chain/schemas.ts'
import { describeCount, formatSyncState } from '../../../../../../sensing/coherence/overview/words.ts'
import { bytes, get } from '../../api.ts'
import { Dialog, present } from '../../dialog.ts'
import { clock, count, date, decimal, duration, list, rhythm } from '../../format.ts'
import { Action } from '../../action.ts'
import { Live } from '../../live.ts'
import { missing } from '../../room.ts'
import { save } from '../../save.ts'
import { LANGUAGE } from '../../sync.ts'
import type { CheckedFile } from '../../verified.ts'
import { t } from '../../words.ts'
import { describeHeadline, describeSigned, signedIn, titleOf } from './signed.ts'

/** One epoch: what the operators agreed on, who signed it, and whether this page could verify that. */
class EpochDialog extends Dialog {
  declare height: number
  /** The site whose report the saved proof must hold. */
  declare report: string | undefined
  readonly #epoch = new Live(this, (signal) =>
    get<typeof showEpoch>('/api/v1/epochs/show', { height: this.height }, signal),
  )
  readonly #checked = new Live(this, async () => (await import('../../verified.ts')).checkFile(await this.#export()))
  readonly #saving = new Action(this)

  heading = (): string => t('Epoch {0}', count(this.height))

  content(): TemplateResult {
    const { value: epoch, error } = this.#epoch
    if (epoch === undefined) return html`${missing(error)}`
    const { cid, time, certificate, reportRows, governanceRows, evidenceRows } = epoch
    const names = (rows: readonly { name: string }[]) => list(rows.map(({ name }) => name)) || t('nobody')
    const unnamed = (epoch.summaries ?? [])
      .filter(({ cell }) => !reportRows.some((row) => row.cell === cell))
      .map(({ cell, reports, sites }) => ({ name: `${cell} (${count(reports)}/${count(sites)})` }))
    const facts: [string, unknown][] = [
      [t('Not before'), date(time)],
      ...signedFacts(epoch),
      ...verdictFacts(epoch),
      ...listEventFacts(epoch),
      ...listSiteClaims(epoch),
      [
        t('Signed by'),
        t('{0}: {1} of the voting power', names(certificate.signers), percent(certificate.power / certificate.total)),
      ],
      [t('Reports of'), names([...reportRows, ...unnamed])],
      ['CID', html`<code>${cid}</code>`],
    ]
    return html`<dl class="facts">
        ${facts.map(
          ([name, value]) =>
            html`<dt>${name}</dt>
              <dd>${value}</dd>`,
        )}
      </dl>
      ${
        governanceRows.length === 0
          ? nothing
          : part(
              t('Votes'),
              governanceRows.map(({ by, text }) => `${by}: ${text}`),
            )
      }
      ${
        evidenceRows.length === 0
          ? nothing
          : part(
              t('Contradictions'),
              evidenceRows.map(({ key, kind }) => `${key}: ${kind}`),
            )
      }
      <p role="status">${this.#verdict(cid)}</p>
      ${this.#saving.button(t('Save with its proof'), async () => save(`epoch-${this.height}.kairos`, await this.#export(this.report)))}
      ${this.#saving.result}`
  }

  #verdict(cid: string): TemplateResult | string {
    const { value, error } = this.#checked
    if (value === undefined && error === undefined) return t('Being checked here')
    if (value?.cid === cid) return html`<span class="good">${t('Verified here.')}</span> ${describeChecked(value)}`
    return html`<span class="bad"
      >${t('Not verified here: {0}', error?.message ?? t('the proof is of another epoch'))}</span
    >`
  }

  async #export(report?: string): Promise<Blob> {
    const params = { height: this.height, ...(report && { report }) }
    return new Blob([(await bytes<typeof exportEpoch>('/api/v1/epochs/export', params)) as Uint8Array<ArrayBuffer>])
  }
}

export function openEpoch(height: number, report?: string): Promise<void> {
  return present(Object.assign(new EpochDialog(), { height, report }))
}

/** What the proof of an epoch shows, and on what this rests. */
export function describeChecked({ height, time, tGlobals, signed, mesh, byNode, recovery }: CheckedFile): string {
  const reason =
    recovery === undefined
      ? t('The genesis is too old to prove this epoch, so it was compared with the node’s own copy.')
      : t('The epoch was compared with the node’s own copy.')
  return [
    t(
      'Epoch {0} of the mesh {1}, {2}. Signed by {3} of the voting power.',
      count(height),
      mesh,
      date(time),
      percent(signed),
    ),
    ...tGlobals.map((one) => `${describeHeadline(one)}.`),
    recovery &&
      t(
        'The chain halted after epoch {0}, and its operators recovered it at epoch {1}.',
        count(recovery.after),
        count(recovery.height),
      ),
    byNode && reason,
  ]
    .filter(Boolean)
    .join(' ')
}

/** Each lock is explained by its count. */
function signedFacts(epoch: EpochDocument): [string, string][] {
  const { clocks, decision } = epoch
  const facts: [string, string][] = []
  if (decision !== null) {
    const why = describeCount({ count: epoch.inStep ?? null, weightInStep: decision.agreeing }, LANGUAGE)
    facts.push([titleOf('sensors'), `${describeSigned(signedIn(epoch, 'sensors')!)}; ${why}`])
  }
  if (clocks === undefined) return facts
  const named = clocks.named.map((clock) => `${clock.name}: ${formatSyncState(clock, LANGUAGE)}`)
  const text = [describeSigned(clocks), describeCount(clocks, LANGUAGE), ...named].join('; ')
  // The headline comes first.
  return facts.toSpliced(epoch.tGlobal?.source === 'clocks' ? 0 : 1, 0, [titleOf('clocks'), text])
}

function verdictFacts({ frequency, dissent }: EpochDocument): [string, string][] {
  const facts: [string, string][] = frequency ? [[t('Agreed frequency'), rhythm(frequency.hz)]] : []
  if (dissent === undefined) return facts
  const names = dissent.named.map(({ name, isIsland }) => (isIsland ? t('{0} (an island)', name) : name))
  const unnamed = dissent.sites - names.length
  return [...facts, [t('Out of step'), list(unnamed > 0 ? [...names, t('{0} without a name', count(unnamed))] : names)]]
}

function listEventFacts({ event, split = [] }: EpochDocument): [string, string][] {
  const groups = split.map(({ hz, sites, named }): [string, string] => {
    const unnamed = sites > named.length ? [t('{0} without a name', count(sites - named.length))] : []
    return [t('Group at {0}', rhythm(hz)), list([...named.map(({ name }) => name), ...unnamed])]
  })
  return event === undefined ? groups : [...groups, [t('Event'), `${date(event.start)}: ${describeEvent(event)}`]]
}

function listSiteClaims({ reportRows, summaries = [] }: EpochDocument): [string, string][] {
  const unnamed = summaries.flatMap(({ cell, reports, events = [] }) =>
    reports === 1
      ? []
      : events.map((event) => ({ name: `${t('in the cell {0}', cell)} (${count(event.sites)})`, event })),
  )
  return [...reportRows, ...unnamed].flatMap(({ name, event }): [string, string][] =>
    event ? [[t('A site’s own word'), `${name}, ${date(event.start)}: ${describeEvent(event)}`]] : [],
  )
}

export function describeEvent(event: NonNullable<EpochDocument['event']>): string {
  const { start, end, lowestHz, highestHz, greatestRateHzPerS: rate, voltageLost, untracked } = event
  const parts = [
    untracked && t('extremes unknown, because the frequency left the measured band'),
    !untracked && lowestHz !== undefined && t('lowest {0}', rhythm(lowestHz)),
    !untracked && highestHz !== undefined && t('highest {0}', rhythm(highestHz)),
    rate !== undefined && t('changing by up to {0} Hz/s', decimal(rate, 3)),
    voltageLost !== undefined && t('voltage lost at {0}', clock(Date.parse(voltageLost))),
    end === undefined
      ? t('no end signed')
      : t('over after {0}', duration((Date.parse(end) - Date.parse(start)) / 1000)),
  ]
  return parts.filter(Boolean).join('; ')
}

function part(title: string, lines: readonly string[]): TemplateResult {
  return html`<h3>${title}</h3>
    <ul class="plain">
      ${lines.map((line) => html`<li>${line}</li>`)}
    </ul>`
}

export const percent = (share: number): string => `${Math.round(share * 100)} %`

customElements.define('epoch-dialog', EpochDialog)
