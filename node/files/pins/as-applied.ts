import type { CellState } from '../../mesh/cell/index.ts'

/** The cell as far as this node has applied it: `read` does not ask a majority for what is newer. */
export function asApplied(cell: CellState): CellState {
  return {
    get tree() {
      return cell.tree
    },
    get applied() {
      return cell.applied
    },
    get isLeader() {
      return cell.isLeader
    },
    read: async () => {},
    submit: (request) => cell.submit(request),
    requireKnown: (type) => cell.requireKnown(type),
    subscribe: (listener, onReplaced) => cell.subscribe(listener, onReplaced),
  }
}
