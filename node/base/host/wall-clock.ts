/**
 * Where a running node reads the time of day. All times are Unix milliseconds.
 *
 * The time is in doubt while the machine's clock contradicts what the node has recorded (docs/features/time.md, "An unconfirmed clock").
 * Each caller must then use the time with which a mistake is harmless. Without a doubt, the times agree.
 */
export interface WallClock {
  /** The time to record. In doubt, it counts on from the last trusted time. */
  readonly now: () => number
  /** The later of the known times. It decides whether access has ended, and a new deadline is counted from it. */
  readonly latest: () => number
  /** The earlier of the known times. It decides whether the deadline for a deletion has come. */
  readonly earliest: () => number
  /** Whatever was recorded before the result has been kept for the period. A period that began in doubt runs from its end. */
  readonly cutoff: (periodMs: number) => number
  /** What the machine's clock shows, trusted or not. Use it to compare with other clocks and with the times of files. */
  readonly system: () => number
  /** While this is true, the node must sign no statement about the time. */
  readonly isInDoubt: boolean
  readonly deadlines: DoubtedDeadlines
}

export interface DoubtedDeadline {
  key: string
  deadline: number
  periodMs: number
}

/** Remembers the deadlines that were set in doubt, so that their periods can begin again when the doubt has ended. */
export interface DoubtedDeadlines {
  /** Call this after storing a deadline that was computed in doubt, and before acknowledging it. */
  note(kind: string, noted: DoubtedDeadline): Promise<void>
  /** Whether `restart` has work. The owner of a kind must delete nothing until that work is done. */
  areDue(kind: string): boolean
  /** @param move - sets the new deadline, unless the noted one has been replaced meanwhile */
  restart(kind: string, move: (noted: DoubtedDeadline, to: number) => Promise<unknown>): Promise<void>
}

/** The machine's clock. It is the default of `startNode`, and of parts that tests and the browser build without a node. */
export const machineTime = (): number => Date.now()

/** A clock that is never in doubt, for parts that are built without a node. */
export function steadyClock(now = machineTime): WallClock {
  const deadlines = { note: async () => undefined, areDue: () => false, restart: async () => undefined }
  return { now, latest: now, earliest: now, system: now, cutoff: (ms) => now() - ms, isInDoubt: false, deadlines }
}
