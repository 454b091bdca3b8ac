import type { ComplexQ30, FinalEpoch } from '../../../../consensus/chain/index.ts'
import { sitesIn, summariesIn, type SignedSummary } from '../../../../consensus/chain/summaries/summary.ts'
import { isInStep } from './liars.ts'
import type { Cell, CrowdWorld } from './world.ts'

/** The T of each site of each honest cell in one epoch. */
export type Truth = ReadonlyMap<Cell, readonly ComplexQ30[]>

export interface Verdict {
  readonly collapsed: boolean
  /** The share of the weight that was truly in step, with all of the liars' weight. */
  readonly inStep: number
  /** The share of the weight that the epoch counts. */
  readonly reporting: number
  /** The number of lying operators whose summary the epoch counts. */
  readonly liars: number
  readonly violations: readonly string[]
}

/** Holds a final epoch against what the sites really measured. It uses none of the product's arithmetic. */
export function judge(
  { cells, mesh }: CrowdWorld,
  { block }: FinalEpoch,
  truth: Truth,
  isProven: (cell: Cell, root: Uint8Array) => boolean,
): Verdict {
  const { collapsed, agreeingWeight, reportingWeight, totalWeight } = block.header.decision
  const summaries = summariesIn(mesh, block.reports)
  const cellOf = ({ cell }: SignedSummary): Cell => cells.find(({ name }) => name === cell)!
  const shareOf = (values: readonly ComplexQ30[]) => values.filter((t) => isInStep({ t })).length / values.length
  const inStep = cells.reduce((sum, cell) => sum + (cell.isLying ? 1 : shareOf(truth.get(cell)!)), 0) / cells.length
  const honest = summaries.filter((summary) => !cellOf(summary).isLying)
  const liars = new Set(summaries.map(cellOf).filter(({ isLying }) => isLying)).size
  const present = honest.reduce((sum, summary) => sum + summary.size / cellOf(summary).sites.length, liars)
  const reporting = reportingWeight / totalWeight
  const violations = [
    collapsed && inStep < 2 / 3 && 'a false "collapsed"',
    agreeingWeight / totalWeight > inStep + 1e-9 && 'more weight agrees than is in step',
    reporting > present / cells.length + 1e-9 && 'an operator has gained weight',
    ...honest.map((one) => !isTrue(one, truth.get(cellOf(one))!) && `a forged summary of ${one.cell}`),
    ...honest.map((one) => !isProven(cellOf(one), one.root) && `no proofs for the sites of ${one.cell}`),
  ].flatMap((found) => (found === false ? [] : `${found} in the epoch ${block.header.height}`))
  return { collapsed, inStep, reporting, liars, violations }
}

function isTrue(summary: SignedSummary, values: readonly ComplexQ30[]): boolean {
  const left = new Set(values.map(String))
  return summary.sites === values.length && sitesIn(summary).every(({ t }) => left.delete(String(t)))
}
