import type { CellSummary } from '../../node/app/start/operations.ts'
import type { NodeView } from './client.ts'
import { NODES, type PlannedNode } from './plan.ts'

/** A cell in the document that `npm start -- --once --json` prints. */
export interface CellView {
  name: string
  /** null while nobody leads it. */
  leader: string | null
  term: number
  commitIndex: number
  voters: string[]
}

/** A node with its status, if it answers. */
interface Seen {
  node: PlannedNode
  view: NodeView | undefined
}

const votes = ({ role }: PlannedNode): boolean => role === 'full'

/** Describes each cell as its most advanced node sees it. A cell whose nodes are all silent is left out. */
export function cellsOf(running: readonly Seen[]): CellView[] {
  const names = [...new Set(NODES.filter(votes).map(({ cell }) => cell))]
  return names.flatMap((name) => {
    const views = running.filter(({ node }) => node.cell === name).flatMap(({ view }) => view?.status.cells ?? [])
    const [furthest] = views.sort(byProgress)
    if (furthest === undefined) return []
    const { leader, term, commitIndex, voters } = furthest
    return [{ name, leader, term, commitIndex, voters }]
  })
}

/** @returns why the node's cell is not ready; it is ready when it has a leader and all its full nodes vote */
export function cellLacks(node: PlannedNode, [cell]: readonly CellSummary[]): string[] {
  if (!votes(node)) return []
  if (cell === undefined || cell.leader === null) return [`${node.name}: cell ${node.cell} has no leader`]
  const missing = NODES.filter((other) => votes(other) && other.cell === node.cell && !cell.voters.includes(other.name))
  if (missing.length === 0) return []
  return [`${node.name}: ${missing.map(({ name }) => name).join(', ')} does not vote in cell ${node.cell} yet`]
}

/** One line: `CELLS   led by alpha-2 (3 voters), beta-1, …`; empty while none is known. */
export function cellsLine(running: readonly Seen[]): string {
  const cells = cellsOf(running)
  const led = cells.flatMap(({ leader, voters }) =>
    leader === null ? [] : [`${leader}${voters.length > 1 ? ` (${voters.length} voters)` : ''}`],
  )
  const others = cells.filter(({ leader }) => leader === null).map(({ name }) => `${name} has no leader`)
  const parts = [...(led.length === 0 ? [] : [`led by ${led.join(', ')}`]), ...others]
  return parts.length === 0 ? '' : `CELLS   ${parts.join('; ')}`
}

function byProgress(a: CellSummary, b: CellSummary): number {
  const led = Number(b.leader !== null) - Number(a.leader !== null)
  return b.term - a.term || led || b.commitIndex - a.commitIndex
}
