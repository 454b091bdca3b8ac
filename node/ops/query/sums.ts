import { narrowTable } from '../../base/cli/narrow.ts'
import { counted, printable, someOf } from '../../base/cli/text.ts'
import type { QueryRow, QueryTopic } from './routes.ts'
import { statesOf } from './rows.ts'

const MAX_NAMED = 10
/** A peer can invent error codes and states, so the number of kinds is limited. */
const MAX_KINDS = 32

interface Group {
  count: number
  /** The first few names. */
  names: string[]
}

export interface QuerySumsDocument {
  cells: { cell: string; nodes: number; failed: number; rows: number }[]
  /** The errors, and the states that differ from the most common one. */
  outliers: (Group & { what: string })[]
  next?: string
}

/** Sums the rows of a query by cell, and names the nodes that failed or differ from the others. */
export class QuerySums {
  readonly #what: QueryTopic
  readonly #cells = new Map<string, { nodes: Set<string>; failed: Set<string>; rows: number }>()
  /** By column and then by value. Errors have the column `error`. */
  readonly #states = new Map<string, Map<string, Group>>()
  #next: string | undefined

  constructor(what: QueryTopic) {
    this.#what = what
  }

  get nodes(): number {
    return this.#cells.values().reduce((sum, { nodes }) => sum + nodes.size, 0)
  }

  add({ peerId, name, cell = '-', data, error, next }: QueryRow): void {
    if (next !== undefined) return void (this.#next = next)
    const sum = this.#cells.get(cell) ?? { nodes: new Set(), failed: new Set(), rows: 0 }
    this.#cells.set(cell, sum)
    sum.nodes.add(peerId)
    if (error === undefined) sum.rows++
    else if (sum.failed.has(peerId)) return
    else sum.failed.add(peerId)
    for (const [column, value] of error === undefined ? statesOf(this.#what, data) : [['error', error.code] as const])
      this.#count(column, value, name || peerId)
  }

  document(): QuerySumsDocument {
    const cells = [...this.#cells]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([cell, { nodes, failed, rows }]) => ({ cell, nodes: nodes.size, failed: failed.size, rows }))
    const outliers = [...this.#states].flatMap(([column, values]) =>
      [...values]
        .sort(([, a], [, b]) => b.count - a.count)
        .slice(column === 'error' ? 0 : 1)
        .map(([value, group]) => ({ what: `${column.toLowerCase()} ${value}`, ...group })),
    )
    return { cells, outliers, ...(this.#next !== undefined && { next: this.#next }) }
  }

  text(width: number | undefined): string {
    const { cells, outliers, next } = this.document()
    const rows = cells.map(({ cell, nodes, failed, rows }) => [cell, `${nodes}`, `${failed}`, `${rows}`])
    return [
      narrowTable(['CELL', 'NODES', 'FAILED', 'ROWS'], rows, width, { ids: [], drop: [] }).trimEnd(),
      ...outliers.map(({ what, names, count }) => printable(`${what}: ${someOf(names, count)}`)),
      `${counted(this.nodes, 'node')} in ${counted(cells.length, 'cell')}; list them with --cell NAME or --nodes N`,
      ...(next === undefined ? [] : [`more: --after-node ${printable(next)}`]),
    ].join('\n')
  }

  #count(column: string, given: string, name: string): void {
    const values = this.#states.get(column) ?? new Map<string, Group>()
    this.#states.set(column, values)
    const value = values.has(given) || values.size < MAX_KINDS ? given : 'other'
    const group = values.get(value) ?? { count: 0, names: [] }
    values.set(value, group)
    group.count++
    if (group.names.length < MAX_NAMED) group.names.push(name)
  }
}
