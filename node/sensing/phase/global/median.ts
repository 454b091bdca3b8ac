import { geometricMedian as medianOfColumns, type QuantisedT } from '../../../../wasm/index.ts'
import { columnsOf, orderedReports, type WeightedReport } from './reports.ts'

/**
 * Weighted geometric median of the reports, by 64 Weiszfeld steps in the order of peer ids: every node has the same
 * bits (docs/internals/coherence.md P8, P11).
 *
 * @returns the median in Q1.30, 0 when no peer with weight reports
 * @throws CodedError E_REPORT_RANGE when a weight or T is out of range, or a peer reports twice
 */
export function geometricMedian(reports: readonly WeightedReport[]): QuantisedT {
  return medianOfColumns(columnsOf(orderedReports(reports)))
}
