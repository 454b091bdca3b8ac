import type { EarlyContext } from '../../base/host/node-context.ts'
import { countingLog } from '../../base/telemetry/counting-log.ts'
import type { PinCounters } from './metrics.ts'
import { createPins, type PinService, type PinsInit } from './open.ts'
import { pinNames } from './optional.ts'
import type { PinsetIndex } from './pinset-index.ts'

/** These parts open before the pins, and the context does not offer them. */
interface Opened extends Pick<PinsInit, 'content' | 'database'> {
  /** Undefined on a node that is in no cell. */
  pinsetIndex: PinsetIndex | undefined
  counts: PinCounters
}

/** Connects the pins to a node. They start before the features, because many features pin content. */
export function openPins(node: EarlyContext, { content, database, pinsetIndex, counts }: Opened): PinService {
  const { network, membership, cellState, clock, scheduler, config, log, events, judge } = node
  const tell = countingLog(log.forComponent('kairos:pins'))
  return createPins({
    libp2p: network.libp2p,
    node,
    membership,
    cell: cellState && { state: cellState, pinsetIndex: pinsetIndex! },
    content,
    database,
    clock,
    scheduler,
    config,
    log,
    onEvent: (event) => {
      counts.event(event)
      events.publish('pin', { ...event })
      if (event.change === 'failed')
        tell(event.cid!, 'warn', 'a pin has failed on this node', { cid: event.cid, reason: event.reason })
    },
    onAudit: (result) => counts.audit(result),
    onRefused: (_peer, code) => counts.refused('audit', code),
    judge,
    versions: async () => (await node.load(pinNames)).versions!,
  })
}
