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
  /** The ids that 0.6.0 did not know. A source that it has stored takes them from its next reading. They are '' if they count messages. */
  channel?: string
  /** Another series has arrived between its readings, so a later one cannot be taken for its successor. */
  isShared?: true
  /** The names of the first voltages of a PMU's station, none of which can be the successor of another. */
  voltages?: string[]
  /** What a lone numeric or random `id` has turned out to number. */
  idNumbers?: 'devices' | 'messages'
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
  if (parsed.source !== undefined && (parsed.source !== known || (isShared && known.isShared !== true)))
    learned.note({ source: { ...parsed.source, ...(isShared && { isShared }) } })
  return parsed
}

/** An `id` numbers the messages if it takes so many other values before the first one returns. */
const UNREPEATED_IDS = 64
/** A broker may deliver a message twice, but an id that comes this often names a device. */
const DEVICE_REPEATS = 3
const NUMBERING = /^id=(?:\d+|[\da-f-]{32,36})$/i
/** How often each other id has come while the meaning of a source's `id` is open. */
const otherIds = new WeakMap<Source, Map<string, number>>()

/**
 * A lone `id` may number the messages of one device, so it tells devices apart only once an id has returned.
 *
 * @returns the source with what this message has shown, or undefined if the message is another device's
 */
export function sourceWith(source: Source, device = ''): Source | undefined {
  const isOwn = (source.device ?? '') === device
  if (source.idNumbers === 'devices' || !NUMBERING.test(device) || !NUMBERING.test(source.device ?? ''))
    return isOwn ? source : undefined
  if (source.idNumbers === 'messages') return source
  if (isOwn) return { ...source, idNumbers: 'devices' }
  const counts = otherIds.get(source) ?? otherIds.set(source, new Map()).get(source)!
  const hasDevice = (): boolean => counts.values().some((count) => count === DEVICE_REPEATS)
  if (!hasDevice()) counts.set(device, (counts.get(device) ?? 0) + 1)
  if (hasDevice()) return undefined
  return counts.size < UNREPEATED_IDS ? source : { ...source, idNumbers: 'messages' }
}

const otherChannels = new WeakMap<Source, Set<string>>()

/** Notes another channel than the source's. A serial number that never returns counts the messages. */
export function countsMessages(source: Source, channel: string): boolean {
  const seen = otherChannels.get(source) ?? otherChannels.set(source, new Set()).get(source)!
  if (source.isShared || seen.has(channel)) seen.clear()
  return seen.size >= UNREPEATED_IDS || seen.add(channel).size >= UNREPEATED_IDS
}

export function sourceText({ series, field = '', device = '', channel = '', idNumbers }: Source): string {
  return [series, field, idNumbers === 'messages' ? '' : device, channel].filter((part) => part !== '').join(' ')
}

export function anotherSource(kind: string, refused: string, read: string, choice: string): string {
  const [one, other] = [refused, read].map((name) => quoted(name, MAX_NAME_CHARS))
  return `the ${kind} ${one} is refused, because the signal reads ${other}; in \`kairos signal set\`, choose one with ${choice}, or keep all with --series`
}
