import { narrowTable } from '../../base/cli/narrow.ts'
import { counted, printable, someOf } from '../../base/cli/text.ts'
import { cursorIn, fieldsOf, type Field } from './fields.ts'
import type { QueryRow, QueryTopic } from './routes.ts'

const MAX_NAMED = 10
/** A peer can invent error codes and states, so the number of kinds is limited. */
const MAX_KINDS = 32

/** The columns that hold a state. */
const STATES = 'VERSION READY STATE STEP STATUS IS VERDICT CHECK STABLE UPDATE CONNECTED PROBLEM'.split(' ')
/** A sum names every state but the most common one, and that one too unless it is listed here. */
const HARMLESS = '-,yes,ok,note,all,pinned,open,in-step,phase-locked,no lock,valid,idle,held,confirmed'.split(',')

interface Group {
  /** The number of rows. */
  count: number
  /** The number of nodes that these rows come from. */
  nodes: number
  /** The first few names. */
  names: string[]
}

export interface QuerySumsDocument {
  cells: { cell: string; nodes: number; failed: number; rows: number }[]
  /** The errors, the bad states, and the states that differ from the most common one. */
  outliers: (Group & { what: string })[]
  /** Present if the sum leaves out nodes or rows. */
  isPartial?: true
  /** The first few nodes that have more rows than were counted. */
  cut?: string[]
  next?: string
}

/** Sums the rows of a query by cell, and names the nodes that failed or differ from the others. */
export class QuerySums {
  readonly #columns: readonly Field[]
  readonly #cells = new Map<string, { nodes: Set<string>; failed: Set<string>; rows: number }>()
  /** By column and then by value. Errors have the column `error`. */
  readonly #states = new Map<string, Map<string, { count: number; nodes: Map<string, string> }>>()
  readonly #cut = new Set<string>()
  #next: string | undefined

  constructor(what: QueryTopic) {
    this.#columns = fieldsOf(what).filter(({ title, isUsual }) => isUsual && STATES.includes(title))
  }

  get nodes(): number {
    return this.#cells.values().reduce((sum, { nodes }) => sum + nodes.size, 0)
  }

  markPartial(name: string): void {
    this.#cut.add(name)
  }

  add({ peerId, name, cell = '-', data, error, next }: QueryRow): void {
    if (next !== undefined) return void (this.#next = next)
    const sum = this.#cells.getOrInsertComputed(cell, () => ({ nodes: new Set(), failed: new Set(), rows: 0 }))
    sum.nodes.add(peerId)
    if (cursorIn(data) !== undefined) return this.markPartial(name || peerId)
    if (error === undefined) sum.rows++
    else if (sum.failed.has(peerId)) return
    else sum.failed.add(peerId)
    if (error !== undefined) return this.#count('error', error.code, peerId, name)
    for (const { title, text } of this.#columns) this.#count(title, text({ name, data }), peerId, name)
  }

  document(): QuerySumsDocument {
    const cells = [...this.#cells]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([cell, { nodes, failed, rows }]) => ({ cell, nodes: nodes.size, failed: failed.size, rows }))
    const outliers = [...this.#states].flatMap(([column, values]) =>
      [...values]
        .sort(([, a], [, b]) => b.count - a.count)
        .filter(([value], rank) => rank > 0 || (column !== 'VERSION' && !HARMLESS.includes(value)))
        .map(([value, { count, nodes }]) => ({
          what: `${column.toLowerCase()} ${value}`,
          count,
          nodes: nodes.size,
          names: [...nodes.values().take(MAX_NAMED)],
        })),
    )
    const isPartial = this.#cut.size > 0 || this.#next !== undefined || cells.some(({ failed }) => failed > 0)
    return {
      cells,
      outliers,
      ...(isPartial && { isPartial }),
      ...(this.#cut.size > 0 && { cut: [...this.#cut].slice(0, MAX_NAMED) }),
      ...(this.#next !== undefined && { next: this.#next }),
    }
  }

  text(width: number | undefined): string {
    const { cells, outliers, cut, next } = this.document()
    const rows = cells.map(({ cell, nodes, failed, rows }) => [cell, `${nodes}`, `${failed}`, `${rows}`])
    return [
      narrowTable(['CELL', 'NODES', 'FAILED', 'ROWS'], rows, width, { ids: [], drop: [] }).trimEnd(),
      ...outliers.map(({ what, names, count, nodes }) =>
        printable(`${what}: ${someOf(names, nodes)}${count > nodes ? ` (${count} rows)` : ''}`),
      ),
      ...(cut ? [printable(`partial: ${someOf(cut, this.#cut.size)} may have more rows; --all-rows counts all`)] : []),
      cells.length === 0
        ? 'no node has a row'
        : `${counted(this.nodes, 'node')} in ${counted(cells.length, 'cell')}; list them with --cell NAME or --nodes N`,
      ...(next === undefined ? [] : [`partial: more nodes follow`, `more: --after-node ${printable(next)}`]),
    ].join('\n')
  }

  #count(column: string, given: string, peerId: string, name: string): void {
    const values = this.#states.getOrInsert(column, new Map())
    const value = values.has(given) || values.size < MAX_KINDS ? given : 'other'
    const group = values.get(value) ?? { count: 0, nodes: new Map() }
    values.set(value, group)
    group.count++
    group.nodes.set(peerId, name || peerId)
  }
}
