/** The seconds between two frequencies of a curve. */
export const STEP_S = 0.1

/** The frequency of a power grid over some minutes. */
export interface GridCurve {
  nominalHz: number
  /** The frequencies, {@link STEP_S} apart. */
  hz: number[]
  /** The time of the first frequency in seconds: Unix time if `isDated`, and otherwise the table's own count. */
  startS: number
  isDated: boolean
}

/** @returns the index of the first frequency that is farthest from the nominal one */
export function findExtreme(hz: readonly number[], nominalHz: number): number {
  return hz.reduce((best, one, at) => (Math.abs(one - nominalHz) > Math.abs(hz[best]! - nominalHz) ? at : best), 0)
}

/** @returns a time of the curve for people: the time of day, or the count of seconds */
export function formatTime({ isDated }: Pick<GridCurve, 'isDated'>, timeS: number): string {
  return isDated ? new Date(Math.round(1000 * timeS)).toISOString().slice(11, 19) : `${Number(timeS.toFixed(1))} s`
}
