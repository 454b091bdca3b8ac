/**
 * Where a running node reads the time of day. All times are Unix milliseconds.
 *
 * The clock is unconfirmed while the machine's clock contradicts what the node has recorded (docs/features/time.md, "An unconfirmed clock").
 * Each caller must then use the time with which a mistake is harmless. While the clock is confirmed, the times agree.
 */
export interface WallClock {
  /** The time to record. While the clock is unconfirmed, it counts on from the last trusted time. */
  readonly now: () => number
  /** The later of the known times. It decides whether access has ended, and a new deadline is counted from it. */
  readonly latest: () => number
  /** The earlier of the known times. It decides whether the deadline for a deletion has come. */
  readonly earliest: () => number
  /** Whatever was recorded before the result has been kept for the period. A period that began under an unconfirmed clock runs from its end. */
  readonly cutoff: (periodMs: number) => number
  /** What the machine's clock shows, trusted or not. Use it to compare with other clocks and with the times of files. */
  readonly system: () => number
  /** While this is true, the node must sign no statement about the time. */
  readonly isUnconfirmed: boolean
  readonly deadlines: UnconfirmedDeadlines
}

export interface UnconfirmedDeadline {
  key: string
  deadline: number
  periodMs: number
}

/** Remembers the deadlines that were set under an unconfirmed clock, so that their periods can begin again when the unconfirmed span has ended. */
export interface UnconfirmedDeadlines {
  /** Call this after storing a deadline that was computed under an unconfirmed clock, and before acknowledging it. */
  note(kind: string, noted: UnconfirmedDeadline): Promise<void>
  /** Whether `restart` has work. The owner of a kind must delete nothing until that work is done. */
  areDue(kind: string): boolean
  /** @param move - sets the new deadline, unless the noted one has been replaced meanwhile */
  restart(kind: string, move: (noted: UnconfirmedDeadline, to: number) => Promise<unknown>): Promise<void>
}

/** The machine's clock. It is the default of `startNode`, and of parts that tests and the browser build without a node. */
export const machineTime = (): number => Date.now()

/** A clock that is never unconfirmed, for parts that are built without a node. */
export function steadyClock(now = machineTime): WallClock {
  const deadlines = { note: async () => undefined, areDue: () => false, restart: async () => undefined }
  return { now, latest: now, earliest: now, system: now, cutoff: (ms) => now() - ms, isUnconfirmed: false, deadlines }
}
