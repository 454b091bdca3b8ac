import { quoted } from './line-protocol.ts'
import type { Batch, NamedSignal } from './own-signal.ts'

export const MAX_NAME_CHARS = 200

/** The one series that a signal without `--series` reads. */
export interface Source {
  /** A series of line protocol, a topic, or '' for a serial port. */
  series: string
  field?: string
  /** The ids within the messages. */
  device?: string
  /** Another series has arrived between its readings, so a later one cannot be taken for its successor. */
  isShared?: true
}

/** The readings of one source. */
export interface Bound extends Batch {
  source: Source | undefined
  /** Readings of other sources were refused. */
  hasOthers?: boolean
}

/**
 * Binds a signal to the source of its first reading. A sensor that is replaced or renamed comes back as another source,
 * which takes over once the signal has stalled. That is a guess, so a kept signal leaves it to its owner unless it is old.
 */
export function readBound<T extends Bound>(signal: NamedSignal, parse: (source: Source | undefined) => T): T {
  const { learned } = signal
  const known = learned.facts.source
  const parsed = parse(known)
  const hasOwn = !parsed.values.every(Number.isNaN)
  const mayPassOn = known?.isShared !== true && (signal.readingWriter === undefined || signal.isOld)
  if (known !== undefined && !hasOwn && parsed.hasOthers === true && mayPassOn && signal.isStalled) {
    const next = parse(undefined)
    if (next.source !== undefined && next.source.field === known.field) {
      learned.note({ source: next.source })
      learned.hasRefused = next.hasOthers === true
      return next
    }
  }
  learned.hasRefused ||= parsed.hasOthers === true
  const isShared = hasOwn && learned.hasRefused
  if (parsed.source !== undefined && (known === undefined || (isShared && known.isShared !== true)))
    learned.note({ source: { ...parsed.source, ...(isShared && { isShared }) } })
  return parsed
}

export function sourceText({ series, field = '', device = '' }: Source): string {
  return [series, field, device].filter((part) => part !== '').join(' ')
}

export function anotherSource(kind: string, refused: string, read: string, choice: string): string {
  const [one, other] = [refused, read].map((name) => quoted(name, MAX_NAME_CHARS))
  return `the ${kind} ${one} is refused, because the signal reads ${other}; in \`kairos signal set\`, choose one with ${choice}, or keep all with --series`
}
