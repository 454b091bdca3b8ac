import { usedReference } from '../../../../consensus/chain/reference.ts'
import { countSites } from '../../../../consensus/chain/summaries/summary-count.ts'
import {
  sitesIn,
  summariesIn,
  type SignedSummary,
  type SummarisedSite,
} from '../../../../consensus/chain/summaries/summary.ts'
import type { EpochBlock, MeshState } from '../../../../consensus/chain/types.ts'
import { Q30_ONE } from '../../../../wasm/index.ts'
import type { Naming } from '../documents.ts'
import type { EpochDocument, SignedEvent } from '../schemas.ts'
import { isOfCell, valueRow } from './verdict-rows.ts'

/** The number of reports in a block, including those in its summaries. */
export function reportCount({ header, reports }: EpochBlock): number {
  return summariesIn(header.mesh, reports).reduce((sum, { size }) => sum + size - 1, reports.length)
}

/**
 * Describes the summaries of an epoch, and the reports whose authors they name.
 *
 * @param before - the state before the epoch; without it, reports of other rhythms are shown as counted
 */
export function summaryRows(
  summaries: readonly SignedSummary[],
  naming: Pick<Naming, 'named' | 'cellOf' | 'certifiedCell'>,
  before: MeshState | undefined,
): Required<Pick<EpochDocument, 'reportRows' | 'summaries'>> {
  const { named } = naming
  const rhythm = before && countSites(before, summaries).rhythm
  const counts = (cell: string, { omega, reference = 'oscillator' }: SummarisedSite): boolean =>
    before === undefined ||
    (omega === rhythm &&
      reference === usedReference(before) &&
      before.operators.some((operator) => operator.cell === cell))
  return {
    reportRows: summaries.flatMap((summary) =>
      sitesIn(summary).flatMap((site) => {
        const {
          name,
          t: [re, im],
          omega,
        } = site
        const { cell } = summary
        const t: [number, number] = [re / Q30_ONE, im / Q30_ONE]
        if (name === undefined || !isOfCell(name.author, cell, naming)) return []
        // The events of a summary are ranked, so only that of a lone site is known to be its own.
        const { event, ...row } = valueRow(site)
        const own = event !== undefined && summary.size === 1 && { event }
        return { ...named(name.author), cell, t, counted: counts(cell, site), omega, ...row, ...own }
      }),
    ),
    summaries: summaries.map((summary) => {
      const { cell, sites, size, root, signers } = summary
      const counted = sitesIn(summary).filter((site) => counts(cell, site))
      const mean = (part: 0 | 1): number => counted.reduce((sum, { t }) => sum + t[part], 0) / sites / Q30_ONE
      return {
        cell,
        sites,
        reports: size,
        counted: counted.length,
        t: [mean(0), mean(1)],
        root: root.toHex(),
        signers: signers.map((key) => named(key).name),
        ...(summary.event && { events: groupEvents(sitesIn(summary)) }),
      }
    }),
  }
}

function groupEvents(sites: readonly SummarisedSite[]): (SignedEvent & { sites: number })[] {
  const events = sites.flatMap((site) => valueRow(site).event ?? [])
  const groups = Map.groupBy(events, (event) => JSON.stringify(event))
  return [...groups.values()].map((equal) => ({ ...equal[0]!, sites: equal.length }))
}
