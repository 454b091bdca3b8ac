import { Pause } from '../../../protocols/shared/pause.ts'

/** The time that the nodes of a mesh share (docs/features/time.md). All times are Unix milliseconds with a fraction. */
export interface MeshTime {
  /** Mesh time. It never goes backwards. Use it to compare events between sites, but not for timeouts or expiry. */
  readonly now: () => number
  /** The most by which `now()` can differ from the time of the mesh. It is `Infinity` until the node is in step. */
  readonly boundMs: () => number
  /** Converts a recent time stamp that this machine's clock made to mesh time. */
  readonly fromHost: (hostMs: number) => number
  /** After a crash, `now()` is a guess that nothing may be stamped with until this resolves. Afterwards it returns undefined. */
  readonly waiting?: () => Promise<void> | undefined
}

/** The wait after a crash ends within this time, unless the machine's clock is wrong. */
const USUAL_WAIT_MS = 15_000

/** Lets a request sit out the usual wait after a crash. @returns whether mesh time is known */
export async function awaitMeshTime({ waiting }: MeshTime): Promise<boolean> {
  const waited = waiting?.()
  if (waited === undefined) return true
  const pause = new Pause()
  void waited.then(() => pause.end())
  await pause.for(USUAL_WAIT_MS)
  return waiting?.() === undefined
}

export interface KeptMeshTime extends MeshTime {
  /**
   * A feature that reads `now()` awaits this once before. A node stores its time only while it is in use, and `now()` never
   * passes the stored time.
   */
  readonly keep: () => Promise<void>
}

/** Where the machine's clock stands against the estimate of mesh time. */
export interface ClockOffset {
  aheadMs: number
  /** The bound of the estimate. A time that is ahead of it, because it must not go backwards, does not widen this. */
  boundMs: number
  /** The estimate minus the monotonic clock. It leaps when mesh time steps. */
  meshOffsetMs: number
}

/** The rounds in which a node measures mesh time. */
export interface MeshRounds {
  readonly offset: () => ClockOffset
  /** Lets the next rounds follow each other quickly. */
  readonly hurry: () => void
  /** Sets the one function that is called at the end of each round. */
  readonly listen: (onRound: (() => void) | undefined) => void
}
