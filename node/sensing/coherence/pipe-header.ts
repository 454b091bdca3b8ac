// An update restarts a node inside the pipe from its sensor, which has sent the names of its columns only once.
import { fstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isOnTrial } from '../../base/host/trial.ts'
import { writeFileDurable } from '../../base/storage/files.ts'
import type { HeaderMemory } from './ingest/events.ts'
import type { SignalConfig } from './ingest/config.ts'
import { fieldsOf } from './ingest/quotes.ts'
import { isDated } from './ingest/time-columns.ts'

const FILE = 'stdin-header'
const SEPARATORS = [',', ';', '\t', '|', ' '] as const
/** Unix seconds have been above this since 2001. */
const LEAST_UNIX_TIME = 1e9

/** Keeps the header of standard input in the node's directory, for a later process that reads from the same pipe. */
export function pipeHeader(root: string, config: SignalConfig, onError: (error: unknown) => void): HeaderMemory {
  const file = join(root, FILE)
  const pipe = (): string => `${fstatSync(0).dev}:${fstatSync(0).ino}\n`
  function noted(): string | undefined {
    try {
      const text = readFileSync(file, 'utf8')
      return text.startsWith(pipe()) ? text.slice(pipe().length) : undefined
    } catch {
      return undefined
    }
  }
  return {
    note: (header) => (async () => writeFileDurable(file, pipe() + header))().catch(onError),
    recall: (rows) => noted() ?? (isOnTrial() ? evidentHeader(config, rows) : undefined),
  }
}

/** Releases before 0.5.0 kept no header. It is evident if the rows hold only the value, or the value and a date. */
function evidentHeader(config: SignalConfig, rows: readonly string[]): string | undefined {
  const value = config.block === undefined ? (config.phase_column ?? 'phase') : (config.column ?? 'value')
  const time = config.time_column
  const isTime = (cell: string): boolean => isDated(cell) || Number(cell) >= LEAST_UNIX_TIME
  if (time === undefined) return rows.every((row) => Number.isFinite(Number(row))) ? value : undefined
  for (const separator of SEPARATORS) {
    const table = rows.map((row) => fieldsOf(row, separator) ?? [])
    if (!table.every((cells) => cells.length === 2)) continue
    const [isFirst, isSecond] = [0, 1].map((at) => table.every((cells) => isTime(cells[at]!)))
    if (isFirst !== isSecond) return (isFirst ? [time, value] : [value, time]).join(separator)
  }
  return undefined
}
