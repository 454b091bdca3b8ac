import { folded, table } from './text.ts'

/** What a table gives up on a terminal that is too narrow for it; in a file or a pipe it stays whole. */
export interface Narrow {
  /** Columns of peer ids and CIDs, which are cut to how they begin: taken as input too, where only one begins so. */
  ids?: readonly string[]
  /** Columns that are left out then, in this order, as far as needed. */
  drop?: readonly string[]
  /** Without its header: it goes on. */
  isContinued?: boolean
}

/** Beyond the eight letters with which all peer ids begin, and the seven of most CIDs. */
export const LEAST_OF_ID = 14

interface Column {
  title: string
  cells: string[]
}

/** @param width - of the terminal; undefined where nothing is to be cut */
export function narrowTable(header: string[], rows: string[][], width: number | undefined, narrow: Narrow): string {
  const { ids = [], drop = [], isContinued = false } = narrow
  const whole = table(isContinued ? [] : header, rows)
  if (width === undefined || rows.length === 0 || widthOf(whole) <= width) return whole
  let columns = header.map((title, index): Column => {
    const cells = rows.map((row) => row[index] ?? '')
    return { title, cells: ids.includes(title) ? shortIds(cells) : cells }
  })
  const left: string[] = []
  for (const title of drop) {
    if (widthOf(textOf(columns)) <= width) break
    columns = columns.filter((column) => column.title !== title)
    left.push(title)
  }
  const lines = textOf(columns)
    .split('\n')
    .slice(isContinued ? 1 : 0, -1)
  const more = ['the whole', ...(left.length === 0 ? [] : [`with ${left.join(', ')}`])].join(', ')
  const note = isContinued ? [] : folded(`(-l shows ${more})`, width)
  return [...lines.map((line) => clipped(line, width)), ...note, ''].join('\n')
}

/** How each id begins, so long that no two that differ begin alike; names, which may stand for them, stay. */
function shortIds(cells: readonly string[]): string[] {
  const all = [...new Set(cells.filter(isId))]
  let length = LEAST_OF_ID
  while (new Set(all.map((id) => id.slice(0, length))).size < all.length) length++
  return cells.map((cell) => (isId(cell) ? cell.slice(0, length) : cell))
}

function isId(cell: string): boolean {
  return /^[A-Za-z0-9]{40,}$/.test(cell)
}

function textOf(columns: readonly Column[]): string {
  const count = columns[0]?.cells.length ?? 0
  const rows = Array.from({ length: count }, (_, row) => columns.map(({ cells }) => cells[row]!))
  return table(
    columns.map(({ title }) => title),
    rows,
  )
}

function widthOf(text: string): number {
  return Math.max(...text.split('\n').map((line) => line.length))
}

export function clipped(line: string, width: number): string {
  return line.length <= width ? line : `${line.slice(0, width - 1)}…`
}
