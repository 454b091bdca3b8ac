import type { Connection } from '@libp2p/interface'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { EarlyContext } from '../../../base/host/node-context.ts'
import { isOfCell } from '../../../mesh/membership/index.ts'
import { wasClosedInOrder } from '../../../mesh/network/index.ts'
import type { QuarantineConfig } from './config.ts'
import { quarantine } from './feature.ts'

/** Notices when the last connection to a member breaks. Only then does a node load the rest of this feature. */
export function create(node: EarlyContext, config: QuarantineConfig): RunningFeature {
  const { libp2p } = node.network
  const onClose = ({ detail: connection }: CustomEvent<Connection>): void => {
    const peer = connection.remotePeer
    if (!isOfCell(node.membership, peer, ['full']) || wasClosedInOrder(connection)) return
    if (libp2p.getConnections(peer).some(({ status }) => status === 'open')) return
    // A loss while this node starts or stops is not counted.
    node.load(quarantine).then(
      (flaps) => flaps.lost(peer.toString()),
      () => undefined,
    )
  }
  return {
    start: async () => void (config.enabled && libp2p.addEventListener('connection:close', onClose)),
    stop: async () => libp2p.removeEventListener('connection:close', onClose),
  }
}
