import { countSites } from '../../../../consensus/chain/summary-count.ts'
import { sitesIn, summariesIn, type SignedSummary } from '../../../../consensus/chain/summary.ts'
import type { EpochBlock, MeshState } from '../../../../consensus/chain/types.ts'
import { Q30_ONE } from '../../../../wasm/index.ts'
import type { Naming } from '../documents.ts'
import type { EpochDocument } from '../schemas.ts'

/** The number of reports in a block, including those in its summaries. */
export function reportCount({ header, reports }: EpochBlock): number {
  return summariesIn(header.mesh, reports).reduce((sum, { size }) => sum + size - 1, reports.length)
}

/**
 * Describes the summaries of an epoch, and the reports whose authors they name. A cell can write any key into its summary,
 * so a node that is known to belong to another cell gets no row.
 *
 * @param before - the state before the epoch; without it, reports of other rhythms are shown as counted
 */
export function summaryRows(
  summaries: readonly SignedSummary[],
  { named, cellOf, certifiedCell }: Pick<Naming, 'named' | 'cellOf' | 'certifiedCell'>,
  before: MeshState | undefined,
): Required<Pick<EpochDocument, 'reportRows' | 'summaries'>> {
  const rhythm = before && countSites(before, summaries).rhythm
  const counts = (cell: string, omega: number): boolean =>
    before === undefined || (omega === rhythm && before.operators.some((operator) => operator.cell === cell))
  return {
    reportRows: summaries.flatMap((summary) =>
      sitesIn(summary).flatMap(({ name, t: [re, im], omega }) => {
        const { cell } = summary
        const t: [number, number] = [re / Q30_ONE, im / Q30_ONE]
        if (name === undefined || ![cell, ''].includes(certifiedCell?.(name.author) ?? cellOf(name.author))) return []
        return { ...named(name.author), cell, t, counted: counts(cell, omega), omega }
      }),
    ),
    summaries: summaries.map((summary) => {
      const { cell, sites, size, root, signers } = summary
      const counted = sitesIn(summary).filter(({ omega }) => counts(cell, omega))
      const mean = (part: 0 | 1): number => counted.reduce((sum, { t }) => sum + t[part], 0) / sites / Q30_ONE
      return {
        cell,
        sites,
        reports: size,
        counted: counted.length,
        t: [mean(0), mean(1)],
        root: Buffer.from(root).toString('hex'),
        signers: signers.map((key) => named(key).name),
      }
    }),
  }
}
