/** Mesh time as a function of a monotonic clock. */
export interface Line {
  /** A reading of the monotonic clock, and the mesh time at that moment. */
  readonly at: number
  readonly time: number
  /** How much faster than the monotonic clock the time runs; 1e-6 is one part per million. */
  readonly rate: number
}

export function timeAt({ at, time, rate }: Line, monotonic: number): number {
  return time + (monotonic - at) * (1 + rate)
}

export function clamp(value: number, low: number, high: number): number {
  return Math.min(high, Math.max(low, value))
}
