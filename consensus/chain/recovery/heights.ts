import type { MeshState } from '../types.ts'

/** A recovery epoch is at least this far above the last final one, so that it is above any block that was being decided. */
export const MIN_SKIP = 3
/** The clocks of two signers may differ by this much. */
export const CLOCK_SPREAD_MS = 3_600_000
/** A limit on heights grows at least this often, so that a signer whose log has moved just past it does not wait for long. */
const SLOWEST_PACE_MS = 1000

/** The lost validators may have gone on alone, or this node may have forgotten epochs, but only at the chain's pace. */
export function floorAt({ height, time, policy }: MeshState, now: number): number {
  return height + MIN_SKIP + Math.ceil(Math.max(0, now - time) / policy.epochMs)
}

/**
 * Raises a floor above the log, to a multiple of four. Signers that have given up statements at neighbouring heights
 * then meet at one height. They could otherwise overtake each other for ever (recovery.pml).
 */
export function floorAbove(votedHeight: number, floor: number): number {
  return votedHeight < floor ? floor : Math.ceil((votedHeight + 1) / 4) * 4
}

/** The number of heights by which honest floors may differ, because the clocks do. */
export function floorSpread(state: MeshState): number {
  return heightsIn(state, CLOCK_SPREAD_MS)
}

/**
 * The greatest height that the elapsed time explains.
 *
 * @param stoppedAt - when this node stopped voting, Unix ms. The time counts from then if the chain's time lies in the future.
 */
export function heightLimit(state: MeshState, now: number, stoppedAt = now): number {
  const elapsedMs = Math.max(0, now - Math.min(state.time, stoppedAt))
  return state.height + MIN_SKIP + heightsIn(state, elapsedMs) + floorSpread(state)
}

function heightsIn({ policy }: MeshState, ms: number): number {
  return Math.ceil(ms / Math.min(policy.epochMs, SLOWEST_PACE_MS))
}
