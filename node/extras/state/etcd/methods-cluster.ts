import type { Addresses } from './addresses.ts'
import { etcdIdOf, type Backend, type UnaryMethods } from './backend.ts'
import { GrpcError } from './status.ts'

/** Clients such as Kubernetes choose features by this version. */
export const VERSION = '3.6.0'

/** A method that reads first asks for the status of the store, which also checks that the caller may read keys. */
export function clusterMethods(
  { node, keys, header, revision: revisionFor }: Backend,
  addresses: Addresses,
): UnaryMethods<'Status' | 'Defragment' | 'Alarm' | 'MemberList'> {
  const { self } = node.membership
  return {
    async Status(_, caller) {
      const { revision, bytes, historyBytes, isFull, quotaBytes } = await keys.status(caller)
      const cell = node.cell?.status
      return {
        header: header(revision),
        version: VERSION,
        storageVersion: VERSION,
        dbSize: bytes + historyBytes,
        dbSizeInUse: bytes + historyBytes,
        dbSizeQuota: quotaBytes,
        leader: cell?.leader ? etcdIdOf(cell.leader) : '',
        raftIndex: cell?.commitIndex,
        raftTerm: cell?.term,
        raftAppliedIndex: cell?.appliedIndex,
        isLearner: cell?.role === 'learner',
        errors: [...(cell?.leader === null ? ['etcdserver: no leader'] : []), ...(isFull ? ['alarm:NOSPACE'] : [])],
      }
    },
    async Defragment(_, caller) {
      await keys.defragment(caller)
      return { header: header(await revisionFor(caller)) }
    },
    async Alarm({ action = 'get', alarm }, caller) {
      const { revision, isFull } = await keys.status(caller)
      if (action !== 'get')
        throw new GrpcError(
          'Unimplemented',
          'kairos: alarms can only be listed; NOSPACE ends when keys are deleted and compacted',
        )
      const alarms = isFull && alarm !== 'corrupt' ? [{ memberId: etcdIdOf(self.peerId), alarm: 'noSpace' }] : []
      return { header: header(revision), alarms }
    },
    async MemberList({ linearizable }, caller, call) {
      const { revision } = await keys.status(caller)
      const rows = (await node.cell?.members({ stale: !linearizable })) ?? [{ ...self, counts: 'voter' }]
      const urls = await Promise.all(rows.map(({ peerId }) => addresses.urlsOf(peerId, call)))
      const members = rows.map(({ peerId, name, counts }, at) => ({
        id: etcdIdOf(peerId),
        name: name || peerId,
        peerUrls: [`/p2p/${peerId}`],
        clientUrls: urls[at],
        isLearner: counts !== 'voter',
      }))
      return { header: header(revision), members }
    },
  }
}
