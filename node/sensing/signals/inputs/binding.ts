import { kairos } from '../../../../protocols/shared/advice.ts'
import { quoted } from './line-protocol.ts'
import type { Batch, NamedSignal } from '../own-signal.ts'

export const MAX_NAME_CHARS = 200

/** The one series that a signal without `--series` reads. */
export interface Source {
  /** A series of line protocol, a topic, or '' for a serial port. */
  series: string
  field?: string
  /** The ids within the messages. */
  device?: string
  /** The ids that 0.6.0 did not know. A source that it has stored takes them from its next reading. */
  channel?: string
  /** The first values of the fields that may be ids. */
  doubtful?: Record<string, string | number>
  /** An earlier release found that the ids count messages. It stored a `channel` of '' for the same reason. */
  idNumbers?: 'devices' | 'messages'
}

/** The readings of one source. */
export interface Bound extends Batch {
  source: Source | undefined
}

/** Binds a signal to the source of its first reading. Only its owner can give it another. */
export function readBound<T extends Bound>({ learned }: NamedSignal, parse: (source: Source | undefined) => T): T {
  const parsed = parse(learned.facts.source)
  if (parsed.source !== undefined && parsed.source !== learned.facts.source) learned.note({ source: parsed.source })
  return parsed
}

const NUMBERING = /^id=(?:\d+|[\da-f-]{32,36})$/i

export function isOwnDevice(source: Source, device = ''): boolean {
  return (source.device ?? '') === device || (source.idNumbers === 'messages' && NUMBERING.test(device))
}

export function sourceText({ series, field = '', device = '', channel = '', idNumbers }: Source): string {
  return [series, field, idNumbers === 'messages' ? '' : device, channel].filter((part) => part !== '').join(' ')
}

export function anotherSource(kind: string, refused: string, read: string, choice: string): string {
  const [one, other] = [refused, read].map((name) => quoted(name, MAX_NAME_CHARS))
  return `the ${kind} ${one} is refused, because the signal reads ${other}; in ${kairos('signal set')}, choose one with ${choice}, or keep all with --series`
}
