import type { Libp2p, PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { MAX_MEMBERS } from '../../../consensus/cell-state/index.ts'
import type { Cell, SnapshotMeta } from '../../../consensus/raft/index.ts'
import {
  createRaftTransport,
  fetchSnapshot,
  RAFT_PROTOCOL,
  type OpenStream,
  type RaftTransport,
} from '../../../protocols/raft/index.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import { isAppend, isCommitNotice, isForwarded, isUrgent } from '../../../wasm/raft/messages.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { NodeLog } from '../../base/telemetry/log.ts'
import { aheadBy } from './clocks.ts'
import type { CellStores } from './open.ts'

export interface TransportInit {
  libp2p: Libp2p
  log: NodeLog
  judge: (peer: PeerId, verdict: Verdict) => unknown
  stores: CellStores
  /** Undefined while this node has no raft id. */
  cell: () => Cell | undefined
  /** Returns the lowest Raft id that a full node of this cell may use (0 if it has none); undefined for other peers. */
  raftIdOf: (peer: PeerId) => number | undefined
  /** Called when a member's command was refused because its clock is `aheadMs` ahead. */
  clockAhead: (raftId: number, aheadMs: number) => void
  /**
   * Admits a node to the cell.
   *
   * @returns its Raft id and the ids of all members
   */
  admit: (peer: PeerId, incarnation: Uint8Array) => Promise<{ raftId: number; members: Addressee[] }>
  /** The machine's time, Unix milliseconds. */
  system?: () => number
}

export interface Addressee {
  raftId: number
  peerId: string
}

export function cellStreams(libp2p: Libp2p): OpenStream {
  return (peer, signal) => openStream(libp2p, peer, RAFT_PROTOCOL, { signal })
}

/** A member that forwarded a request within this time is told of commits at once, because its clients are waiting. */
const ASKING_MS = 1_000

/** The cell's messages, snapshots and requests over `/kairos/raft/1.0.0`. */
export function createTransport(init: TransportInit): RaftTransport {
  const { libp2p, log, judge, stores, cell } = init
  const refusals = log.forComponent('kairos:cell')
  const askedAt = new Map<number, number>()
  const isAsking = (raftId: number): boolean => performance.now() - (askedAt.get(raftId) ?? -Infinity) < ASKING_MS
  return createRaftTransport({
    libp2p,
    openStream: cellStreams(libp2p),
    self: () => stores.log.raftId,
    isUrgent,
    memberOf: (peer) => {
      const raftId = init.raftIdOf(peer)
      return raftId === undefined ? undefined : { raftId }
    },
    kindOf(to, message) {
      if (!isAppend(message)) return undefined
      return isCommitNotice(message) && !isAsking(to) ? 'notice' : 'append'
    },
    deliver(message) {
      // This bounds the map. Clearing it only delays a few commit notices.
      if (askedAt.size > MAX_MEMBERS) askedAt.clear()
      if (isForwarded(message.bytes)) {
        const aheadMs = aheadBy(message.bytes, (init.system ?? machineTime)())
        if (aheadMs > 0) return init.clockAhead(message.from, aheadMs)
        askedAt.set(message.from, performance.now())
      }
      return cell()?.receive([message])
    },
    beforeSnapshot: (meta, from, signal) => fetchBlocks(init, meta, from, signal),
    unreachable: (raftId) => cell()?.unreachable(raftId),
    snapshotSent: (raftId, ok) => cell()?.snapshotSent(raftId, ok),
    join: async (peer, incarnation) => ({ type: 'joined', ...(await init.admit(peer, incarnation)) }),
    block: async (cid) => (await stores.state.block(cid)) ?? stores.blocks.get(cid),
    refused: (peer, code) => refusals.debug('refused a stream of the cell', { peer: peer.toString(), code }),
    judge,
    log: log.forComponent('kairos:raft'),
  })
}

async function fetchBlocks(init: TransportInit, meta: SnapshotMeta, peer: PeerId, signal: AbortSignal): Promise<void> {
  const { libp2p, judge } = init
  const root = CID.decode(meta.root)
  await init.stores.state.receive(meta.index, root, (intake) =>
    fetchSnapshot(root, { ...intake, open: cellStreams(libp2p), peer, signal, judge }),
  )
}
