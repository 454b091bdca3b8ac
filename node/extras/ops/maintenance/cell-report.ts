import { kairos } from '../../../../protocols/shared/advice.ts'
import { shortPins } from './pin-checks.ts'
import { readLeases } from './leases.ts'
import type { Source } from './source.ts'
import { cellFault, chainFault, survey, type SurveyedNode, type Survey } from './survey.ts'
import type { Missing } from './types.ts'

export interface CellReport {
  cell: string
  epoch: number
  versions: string[]
  missing: Missing[]
}

/** Judges a cell by the status of its members alone. */
export function reportByStatus(found: Survey, cell: string): CellReport {
  const nodes = found.nodes.filter((node) => node.cell === cell && !node.sleeps)
  const versions = [...new Set(nodes.flatMap(({ status }) => status?.version ?? []))].sort()
  return { cell, epoch: found.chain.height, versions, missing: nodes.flatMap((node) => faultsOf(found, node)) }
}

function faultsOf(found: Survey, node: SurveyedNode): Missing[] {
  const inCell =
    cellFault(found, node) ?? (node.isVoter || node.isLearner ? undefined : `${node.name} is still joining`)
  if (inCell !== undefined) return [{ check: 'cell', message: inCell }]
  const inChain = chainFault(found, node)
  if (inChain !== undefined) return [{ check: 'chain', message: inChain }]
  const { ready, reasons, pins } = node.status!
  if (!ready) return [{ check: 'cell', message: `${node.name} is not ready: ${reasons[0] ?? 'it gives no reason'}` }]
  // The pins of the own cell are checked one by one.
  const failed = node.cell === found.ownCell ? 0 : (pins?.failed ?? 0)
  return failed > 0 ? [{ check: 'pins', message: `${node.name} has failed to copy ${failed} of its pins` }] : []
}

/** Judges the asked node's own cell. Other cells read this report, so it names no content. */
export async function reportOwnCell(
  source: Source,
  alertsOf: (node: SurveyedNode) => Promise<Missing[]> = async () => [],
): Promise<CellReport> {
  const found = await survey(source, () => false)
  const report = reportByStatus(found, source.self.cell)
  if (found.cellProblem !== undefined)
    return { ...report, missing: [{ check: 'cell', message: found.cellProblem }, ...report.missing] }
  const short = await shortPins(source, found)
  if (short > 0) {
    const pins = short === 1 ? 'one pin has' : `${short} pins have`
    report.missing.push({ check: 'pins', message: `${pins} too few copies; ${kairos('pin status')} lists them` })
  }
  for (const { name } of (await readLeases(source, found.members)).held)
    report.missing.push({ check: 'lease', message: `${name} has a lease to stop` })
  const running = found.nodes.filter(({ status }) => status !== undefined)
  report.missing.push(...(await Promise.all(running.map(alertsOf))).flat())
  return report
}
