import type { GossipSub } from '@libp2p/gossipsub'

/** The internals of gossipsub's two timers, which its types do not expose. */
interface Timers {
  start(): Promise<void>
  status: { hearbeatStartMs: number }
  score: { _backgroundInterval: NodeJS.Timeout | undefined; background(): void }
}

/**
 * Lets gossipsub's heartbeat come when the scheduler's tasks run, and decays the scores with it. Waking the process costs
 * an idle node more than the work does. The options `heartbeatInterval` and `decayInterval` must be equal.
 */
export function shareWakeUps(pubsub: GossipSub): GossipSub {
  const inner = pubsub as unknown as Timers
  const start = inner.start.bind(inner)
  inner.start = async () => {
    await start()
    inner.status.hearbeatStartMs = Date.now() - Math.floor(performance.now())
    clearInterval(inner.score._backgroundInterval)
  }
  pubsub.addEventListener('gossipsub:heartbeat', () => inner.score.background())
  return pubsub
}
