import { rest } from '../../../../protocols/shared/pause.ts'
import type { ChainSync } from '../sync/sync.ts'

/** The wait is extended while epochs arrive. A peer that lies about its height causes no longer delay than this. */
const TIMEOUT_MS = 10_000
/** Nodes redial a lost peer every 30 s, so any peer that knows this node would have connected by this time. */
const UNTIL_DIALLED_MS = 45_000
/** A genesis older than this has probably been used before. */
const NEW_GENESIS_MS = 600_000

/** The longest delay that a timer supports, about 24 days. */
const LONGEST_MS = 2 ** 31 - 1

/** The facts that decide whether peers may have epochs that this node signed and then lost. */
export interface StartFacts {
  /** The height of this node's last epoch. */
  readonly height: number
  /** The number of validators of the next epoch. */
  readonly validators: number
  /** Whether this node has remembered or configured addresses. */
  readonly knowsPeers: boolean
  readonly genesisAgeMs: number
}

/**
 * Returns how long a validator waits to learn the chain's height before it signs. Its directory may have been restored
 * from an older copy, and it would then sign different epochs at heights that it has signed before.
 *
 * @returns the time in ms; 0 if no peer can be expected to answer
 */
export function waitMsOf({ height, validators, knowsPeers, genesisAgeMs }: StartFacts): number {
  // This validator cannot decide anything without its peers anyway.
  if (validators > 1) return LONGEST_MS
  if (knowsPeers) return TIMEOUT_MS
  // If only the key and the genesis were restored, this node knows no peers, but they will dial it.
  return height === 0 && isUsed(genesisAgeMs) ? UNTIL_DIALLED_MS : 0
}

/** Whether the genesis is so old that a node without state may have lost it, rather than being new. */
export function isUsed(genesisAgeMs: number): boolean {
  return genesisAgeMs > NEW_GENESIS_MS
}

/** Resolves when this node has caught up with its peers, when none answers in time, or when the signal aborts. */
export async function hearOthers(
  follow: Pick<ChainSync, 'answered' | 'current' | 'progress'>,
  waitMs: number,
  signal: AbortSignal,
): Promise<void> {
  const isTooLate = (ms: number): Promise<boolean> => rest(ms, signal).then(() => true)
  if (await Promise.race([follow.answered.then(() => false), isTooLate(waitMs)])) return
  for (let height = -1; height < follow.progress.height && !signal.aborted;) {
    height = follow.progress.height
    if (!(await Promise.race([follow.current.then(() => false), isTooLate(TIMEOUT_MS)]))) return
  }
}
