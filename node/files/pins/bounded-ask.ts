import { setTimeout as delay } from 'node:timers/promises'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { Semaphores } from '../../../protocols/shared/semaphore.ts'
import type { PinMesh } from './ports.ts'

/** Half of what a peer answers at once (protocols/query/spec.md): the rest is for other questions of this node. */
const MAX_ASKED = 4
const FIRST_WAIT_MS = 50
const LAST_WAIT_MS = 800

/** Asks each peer a few questions at a time, and again after a moment when the peer is busy. */
export function boundedAsk(ask: PinMesh['ask']): PinMesh['ask'] {
  const peers = new Semaphores(MAX_ASKED)
  return async function* (peer, params, signal) {
    const leave = await peers.take(peer.toString(), signal)
    try {
      yield* untilNotBusy(() => ask(peer, params, signal), signal)
    } finally {
      leave()
    }
  }
}

async function* untilNotBusy(ask: () => AsyncIterable<unknown>, signal: AbortSignal): AsyncGenerator<unknown> {
  for (let attempt = 0; ; attempt++) {
    try {
      yield* ask()
      return
    } catch (error) {
      // The refusal comes instead of an answer, so a retry repeats no row.
      if (codeOf(error) !== 'E_QUERY_BUSY') throw error
    }
    await delay(backoffMs(attempt, FIRST_WAIT_MS, LAST_WAIT_MS), undefined, { signal })
  }
}
