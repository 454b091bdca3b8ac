import { inclusionCodec, summaryWith } from '../../../../consensus/chain/inclusion.ts'
import { openBlock, type EpochBlock } from '../../../../consensus/chain/index.ts'
import { summariesIn } from '../../../../consensus/chain/summaries/summary.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { decodeExport, encodeExport, type ExportBytes } from '../../../../consensus/light/file.ts'
import { isReport, readReport, type PhaseReport } from '../../../../protocols/phase/index.ts'
import type { ReportProofs } from './report-proofs.ts'

/** @returns the reports that an exported epoch proves: those in its block, and the one that comes with a Merkle path */
export function reportsInExport(exported: Uint8Array): PhaseReport[] {
  const content = decodeExport(exported)
  const block = openBlock(content.epoch)
  if (typeof block === 'string') return []
  const proved = provedReport(content, block)
  const listed = block.reports.map((bytes) => readReport(bytes, block.header.mesh)).filter(isReport)
  return proved === undefined ? listed : [proved.report, ...listed]
}

/** @returns undefined if the file has no proof of a report, or the proof leads to none of the block's summaries */
export function provedReport(
  content: ExportBytes,
  { header, reports }: EpochBlock,
): { report: PhaseReport; cell: string } | undefined {
  try {
    const inclusion = content.report && inclusionCodec.decode(content.report)
    if (inclusion === undefined || summaryWith(inclusion, summariesIn(header.mesh, reports)) === undefined)
      return undefined
    const report = readReport(inclusion.report, header.mesh)
    return isReport(report) ? { report, cell: inclusion.cell } : undefined
  } catch {
    return undefined
  }
}

/**
 * Adds the proof of a node's report to an exported epoch, unless the block lists that report itself.
 *
 * @returns undefined if the epoch has no report of the node
 * @throws {CodedError} E_REPORT_NOT_KEPT
 */
export async function withReport(
  exported: Uint8Array,
  author: Uint8Array,
  proofs: Pick<ReportProofs, 'find'>,
): Promise<Uint8Array | undefined> {
  const content = decodeExport(exported)
  const block = openBlock(content.epoch)
  const summaries = typeof block === 'string' ? [] : summariesIn(block.header.mesh, block.reports)
  if (summaries.length === 0)
    return reportsInExport(exported).some((report) => equalBytes(report.author, author)) ? exported : undefined
  const inclusion = await proofs.find(summaries, author)
  return inclusion && encodeExport({ ...content, report: inclusionCodec.encode(inclusion) })
}
