import type { PeerValue, QueryColumn } from '../../base/host/query-topic.ts'
import type { QueryRow, QueryTopic } from './routes.ts'
import { clipped, LEAST_OF_ID } from '../../base/cli/narrow.ts'
import { printable } from '../../base/cli/text.ts'
import { declaredTable } from '../../base/host/catalog.ts'

/** To fit a terminal, the IDS columns are shortened and the DROP columns are left out, in this order, as needed. */
const IDS = ['CID', 'PEER']
const DROP = ['SINCE', 'PROVEN', 'CELL', 'ROUND']
/** In these columns, a node that differs from most others is worth naming. */
const STATES = ['VERSION', 'READY', 'STATE', 'STATUS', 'IS']
const ID_WIDTH = LEAST_OF_ID + 2

/** A peer's document, in which any field may be missing or have another type. */
class Loose implements PeerValue {
  readonly #value: unknown

  constructor(value: unknown) {
    this.#value = value
  }

  at(...path: string[]): Loose {
    const inner = path.reduce<unknown>(
      (value, key) =>
        value !== null && typeof value === 'object' ? (value as Record<string, unknown>)[key] : undefined,
      this.#value,
    )
    return new Loose(inner)
  }

  text(): string {
    return typeof this.#value === 'string' || typeof this.#value === 'number' ? printable(String(this.#value)) : '-'
  }

  number(digits: number): string {
    return typeof this.#value === 'number' ? this.#value.toFixed(digits) : '-'
  }

  exponential(digits: number): string {
    return typeof this.#value === 'number' ? this.#value.toExponential(digits) : '-'
  }

  flag(yes: string, no: string): string {
    return typeof this.#value === 'boolean' ? (this.#value ? yes : no) : '-'
  }

  list(): Loose[] {
    return Array.isArray(this.#value) ? this.#value.map((item) => new Loose(item)) : []
  }
}

const NAME_WIDTH = 12

/** @param terminal - the terminal's width; undefined if nothing is to be cut */
export function queryHeader(what: QueryTopic, terminal?: number): string {
  const titles = columnsOf(what, terminal).map(([title, width]) => title.padEnd(width))
  return `${'NODE'.padEnd(NAME_WIDTH)}${titles.join('')}`.trimEnd()
}

function columnsOf(what: QueryTopic, terminal: number | undefined): readonly QueryColumn[] {
  const all = declaredTable('queries')[what]?.columns ?? []
  if (terminal === undefined) return all
  let columns = all.map((column): QueryColumn => {
    const [title, , show] = column
    return IDS.includes(title) ? [title, ID_WIDTH, (document) => show(document).slice(0, LEAST_OF_ID)] : column
  })
  for (const dropped of DROP) {
    if (columns.reduce((sum, [, width]) => sum + width, NAME_WIDTH) <= terminal) break
    columns = columns.filter(([title]) => title !== dropped)
  }
  return columns
}

/** Returns the titles and values of the columns in which nodes should be alike. */
export function statesOf(what: QueryTopic, data: unknown): (readonly [column: string, value: string])[] {
  const columns = columnsOf(what, undefined).filter(([title]) => STATES.includes(title))
  return columns.map(([title, , show]) => [title, show(new Loose(data))])
}

/** Formats a node's answer or error as one line, followed by its history if that was requested. */
export function queryLine(what: QueryTopic, row: QueryRow, terminal?: number): string {
  const { peerId, name, data, error } = row
  if (row.next !== undefined) return `more: --after-node ${printable(row.next)}\n`
  const who = `${printable(name === '' ? peerId : name).padEnd(NAME_WIDTH - 1)} `
  if (error !== undefined) return `${who}${printable(error.code)}: ${printable(error.message)}\n`
  const document = new Loose(data)
  const next = document.at('next').text()
  if (what === 'pins' && next !== '-') return `${who}more: --after ${next}\n`
  const cells = columnsOf(what, terminal).map(([, width, show]) => show(document).padEnd(width - 1))
  const line = `${who}${cells.join(' ')}`.trimEnd()
  const past = document.at('history').list().map(pointLine)
  return `${[terminal === undefined ? line : clipped(line, terminal), ...past].join('\n')}\n`
}

function pointLine(point: Loose): string {
  const time = new Date(Number(point.at('time').text()))
  const mesh = point.at('global')
  const at = Number.isNaN(time.getTime()) ? '-' : time.toISOString()
  return `  ${at}  |T|² ${point.at('magnitudeSquared').number(3)}  mesh ${mesh.at('magnitudeSquared').number(3)} ${mesh.at('collapsed').flag('collapsed', 'open')}`
}
