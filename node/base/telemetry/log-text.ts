import { isObject } from '../../../protocols/shared/is-object.ts'
import { printable } from '../cli/text.ts'
import type { LogLine } from './log-ring.ts'

/** One line for a person; a stack follows, indented. */
export function formatText(line: LogLine): string {
  const { level, time, component, msg, stack, ...fields } = line
  const shown = Object.entries(fields).map(
    ([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  const text = printable([time, level.toUpperCase().padEnd(5), component, msg, ...shown].join(' '))
  return typeof stack === 'string' ? `${text}\n${stack.replace(/^/gm, '    ')}\n` : `${text}\n`
}

const LEVEL_WORDS: Readonly<Record<string, string>> = { warn: 'warning: ', error: 'error: ' }
/** `kairos log tail` shows these too. They say nothing to a person who is only being informed. */
const DETAILS = new Set(['stack', 'peerId', 'mesh', 'count'])

/** One line for a person who watches the node in a terminal, in local time. Peers' text cannot control the terminal. */
export function formatForTerminal(line: LogLine): string {
  const { level, time, component: _, msg, ...fields } = line
  const shown = Object.entries(fields)
    .filter(([key]) => (level in LEVEL_WORDS ? key !== 'stack' : !DETAILS.has(key)))
    .map(([key, value]) => `${key} ${formatValue(value)}`)
  const details = shown.length === 0 ? '' : ` (${shown.join(', ')})`
  return `${printable(`${new Date(time).toTimeString().slice(0, 8)} ${LEVEL_WORDS[level] ?? ''}${msg}${details}`)}\n`
}

function formatValue(value: unknown): string {
  const text = isObject(value) && 'stack' in value ? value['message'] : value
  return typeof text === 'string' ? text : JSON.stringify(text)
}
