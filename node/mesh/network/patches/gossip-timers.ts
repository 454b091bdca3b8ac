// Gossipsub has two timers that each wake an idle node every second, and no option hands them to a scheduler.
// Tests: test/integration/mesh/network/patches.test.ts
import type { GossipSub } from '@libp2p/gossipsub'
import { ticker, type Scheduled } from '../../../base/host/task.ts'

/** Private members of gossipsub. It calls `runHeartbeat` shortly after its start. */
interface Timers {
  runHeartbeat(): void
  heartbeat(): Promise<void>
  stop(): Promise<void>
  score: { background(): void; _backgroundInterval?: NodeJS.Timeout }
}

/** Runs the heartbeat and the decay of scores as one task, so that they wake the node together with its other tasks. */
export function shareWakeUps(pubsub: GossipSub, scheduled: Scheduled, tickMs: number): GossipSub {
  const inner = pubsub as unknown as Timers
  const task = ticker(scheduled, 'gossip heartbeat', tickMs, () => {
    inner.score.background()
    return inner.heartbeat()
  })
  inner.runHeartbeat = () => {
    clearInterval(inner.score._backgroundInterval)
    task.start(0)
  }
  const stop = inner.stop.bind(inner)
  inner.stop = async () => void (await Promise.all([task.stop(), stop()]))
  return pubsub
}
