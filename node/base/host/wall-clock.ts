/** Where a running node reads the time of day. All times are Unix milliseconds. */
export interface WallClock {
  /** The time that the node trusts. Use it for everything that is recorded, signed or made to expire. */
  readonly now: () => number
  /** What the machine's clock shows, trusted or not. Use it to compare clocks, and to set a deadline in the future. */
  readonly system: () => number
  /** How far the machine's clock has jumped ahead of the trusted time, or 0 while it is trusted. */
  readonly jumpMs: number
}

/** The machine's clock. It is the default of `startNode`, and of parts that tests and the browser build without a node. */
export const machineTime = (): number => Date.now()
