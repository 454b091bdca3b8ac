import type { QueryRow, QueryTopic } from './routes.ts'
import { clipped, LEAST_OF_ID } from '../../base/cli/narrow.ts'
import { folded, printable } from '../../base/cli/text.ts'
import { formatSeen } from '../../mesh/network/index.ts'
import { cursorIn, fieldsOf, UntrustedValue, type Field } from './fields.ts'

/** To fit a terminal, the IDS columns are shortened and the DROP columns are left out, in this order, as needed. */
const IDS = ['CID', 'PEER']
const DROP = ['SINCE', 'PROVEN', 'CELL', 'ROUND']
const ID_WIDTH = LEAST_OF_ID + 2
/** For a column that is usually the last one, and so has no width. */
const USUAL_WIDTH = 24
const NAME_WIDTH = 12
const INDENT = ' '.repeat(NAME_WIDTH)

/**
 * @param terminal - the terminal's width; undefined if nothing is to be cut
 * @param chosen - the columns after the node's name, if they are not the usual ones
 */
export function queryHeader(what: QueryTopic, terminal?: number, chosen?: readonly Field[]): string {
  const titles = columnsOf(what, terminal, chosen).map(({ title, width }) => title.padEnd(width || USUAL_WIDTH))
  return `${'NODE'.padEnd(NAME_WIDTH)}${titles.join('')}`.trimEnd()
}

function columnsOf(what: QueryTopic, terminal: number | undefined, chosen: readonly Field[] | undefined): Field[] {
  const all = (chosen ?? fieldsOf(what).filter(({ isUsual }) => isUsual)).filter(({ name }) => name !== 'node')
  if (terminal === undefined) return all
  let columns = all.map((field): Field =>
    IDS.includes(field.title)
      ? { ...field, width: ID_WIDTH, text: (answer) => field.text(answer).slice(0, LEAST_OF_ID) }
      : field,
  )
  for (const dropped of chosen === undefined ? DROP : []) {
    if (columns.reduce((sum, { width }) => sum + width, NAME_WIDTH) <= terminal) break
    columns = columns.filter(({ title }) => title !== dropped)
  }
  return columns
}

/** Formats a node's answer or error as one line, followed by its history or its remedy if it has one. */
export function queryLine(what: QueryTopic, row: QueryRow, terminal?: number, chosen?: readonly Field[]): string {
  const { peerId, name, data, error, lastSeen } = row
  if (row.next !== undefined) return `more: --after-node ${printable(row.next)}\n`
  const who = `${printable(name === '' ? peerId : name).padEnd(NAME_WIDTH - 1)} `
  const seen = lastSeen === undefined ? '' : `; it was last seen ${formatSeen({ connected: false, lastSeen })}`
  if (error !== undefined) return `${who}${printable(error.code)}: ${printable(error.message)}${seen}\n`
  const next = cursorIn(data)
  if (next !== undefined) return `${who}more: --after ${printable(next)}\n`
  const cells = columnsOf(what, terminal, chosen).map(({ width, text }) => text(row).padEnd((width || USUAL_WIDTH) - 1))
  const line = `${who}${cells.join(' ')}`.trimEnd()
  const document = new UntrustedValue(data)
  if (what === 'doctor' && chosen === undefined) return findingLines(line, document.at('remedy').value(), terminal)
  const past = document.at('history').list().map(pointLine)
  return `${[terminal === undefined ? line : clipped(line, terminal), ...past].join('\n')}\n`
}

/** A finding is folded instead of cut, because its end matters as much as its start. */
function findingLines(line: string, remedy: unknown, terminal = Infinity): string {
  const texts = typeof remedy === 'string' ? [line, printable(remedy)] : [line]
  return `${texts.flatMap((text) => folded(text, terminal - NAME_WIDTH)).join(`\n${INDENT}`)}\n`
}

function pointLine(point: UntrustedValue): string {
  const time = new Date(Number(point.at('time').text()))
  const mesh = point.at('tGlobal')
  const at = Number.isNaN(time.getTime()) ? '-' : time.toISOString()
  const lock = mesh.at('isLocked').flag('locked', 'not locked')
  const own = `${point.at('tSync', 'value').number(2)} (${point.at('tSync', 'source').text()})`
  return `  ${at}  T_sync ${own}  T_global ${mesh.at('value').number(2)} (${mesh.at('source').text()}) ${lock}`
}
