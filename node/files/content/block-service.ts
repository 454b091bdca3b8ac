import type { ComponentLogger, Libp2p, Logger, PeerId, Stream } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import {
  BLOCKS_PROTOCOL,
  BlocksClient,
  createBlocksHandler,
  openPush,
  pushWindowOf,
  type Lease,
  type Push,
  type PushSink,
} from '../../../protocols/blocks/index.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { Verdict } from '../../../protocols/shared/verdict.ts'
import { freeBuffer, freeWhenSent } from '../../base/host/block-buffers.ts'
import type { Service } from '../../base/host/service.ts'
import { createLanes } from '../../mesh/network/index.ts'
import { gatherRuns } from './blocks/gather-runs.ts'
import { POOLED_FROM_BYTES } from './blocks/hashes.ts'
import { matches, type BlockStore } from './blocks/index.ts'
import { isLarge } from './blocks/large-records.ts'
import type { StoredRun } from './dag.ts'

/** What other members may do with the blocks of this node. */
export interface MemberPorts {
  /** Whether the peer may store blocks here: a full or light member of this node's cell. */
  mayPush(peer: PeerId): boolean
  /** Throws if the peer's own limits forbid it to store blocks. */
  authorizePush?(peer: PeerId): void
  /** Returns a check of each block for a peer that may fetch only some. */
  filterFor?(peer: PeerId): ((cid: CID) => Promise<boolean>) | undefined
  /** Keeps pushed blocks from gc. */
  lease(): Lease
  /** A peer's fault, for the score. */
  judge(peer: PeerId, verdict: Verdict): void
  /** A stream was refused: E_BLOCKS_*, or what storing failed with; for counting. */
  refused?(peer: PeerId, code: string): void
  /** Reports blocks that were received or sent, for the metrics. */
  transferred?(what: Transfer, blocks: number, bytes: number): void
}

export type Transfer = 'fetched' | 'pushed' | 'served'

/** The default for a node without gc and without a cell. */
const NO_MEMBERS: MemberPorts = {
  mayPush: () => false,
  lease: () => ({ add: () => undefined, release: () => undefined }),
  judge: () => undefined,
}

export interface BlockService extends Service {
  readonly client: BlocksClient
  pushTo(peer: PeerId, signal: AbortSignal): Promise<Push>
  /** Called when a pin is complete or has been removed. @param peerId - ends only the pushes of this member */
  settled(root: CID | string, peerId?: string): void
}

/**
 * Hashes two large blocks at a time. The thread pool has one queue, in which each step of storing a block would wait behind
 * all pending hashes. Each of those also holds a copy of its block, and the event loop pays for that fresh memory.
 */
export function inTurn(check: typeof matches): typeof matches {
  const hashes = new Semaphore(2)
  return (cid, bytes) => (bytes.length >= POOLED_FROM_BYTES ? hashes.run(() => check(cid, bytes)) : check(cid, bytes))
}

async function readToSend(store: BlockStore, cid: CID, log: Logger): Promise<Uint8Array | undefined> {
  try {
    return freeWhenSent(await store.borrow(cid))
  } catch (error) {
    if (!(error instanceof Error && error.name === 'NotFoundError')) log.error('cannot read %c - %e', cid, error)
    return undefined
  }
}

/** A large block that was here already counts too. It is read, because a push would have replaced a damaged one. */
async function findTaken(store: BlockStore, cids: readonly CID[], run: StoredRun): Promise<Set<CID>> {
  const taken = new Set(run.keys())
  for (const cid of cids) {
    if (taken.has(cid) || !isLarge((await store.sizeOf(cid)) ?? 0)) continue
    const bytes = await store.borrow(cid).catch(() => undefined)
    if (bytes === undefined) continue
    freeBuffer(bytes)
    taken.add(cid)
  }
  return taken
}

function createSink(store: BlockStore, members: MemberPorts): PushSink {
  const runs = new WeakMap<Stream, ReturnType<typeof gatherRuns>>()
  return {
    matches,
    async put(cid, bytes, stream) {
      await runs.getOrInsertComputed(stream, () => gatherRuns(store, pushWindowOf(stream)))(cid, bytes)
      members.transferred?.('pushed', 1, bytes.byteLength)
      freeBuffer(bytes)
    },
  }
}

/** The client and the server of our block protocol, on this node's store. */
export function createBlockService(init: {
  libp2p: Libp2p
  store: BlockStore
  members: MemberPorts | undefined
  isPinned: (cid: CID) => Promise<boolean>
  storeRun: (from: PeerId, cids: readonly CID[], signal: AbortSignal) => Promise<StoredRun>
  onServed?: (bytes: number) => void
  log: ComponentLogger
}): BlockService {
  const { libp2p, store, members = NO_MEMBERS } = init
  const log = init.log.forComponent('kairos:blocks')
  const lanes = createLanes(libp2p)
  const open = (peer: PeerId, signal: AbortSignal): Promise<Stream> =>
    lanes?.open(peer, signal) ?? openStream(libp2p, peer, BLOCKS_PROTOCOL, { signal })
  const client = new BlocksClient({
    openStream: open,
    matches: inTurn(matches),
    judge: (peer, verdict) => members.judge(peer, verdict),
  })
  const handler = createBlocksHandler({
    libp2p,
    lanes,
    source: {
      sizeOf: (cid) => store.sizeOf(cid),
      get: (cid) => readToSend(store, cid, log),
    },
    sink: createSink(store, members),
    take: (from, cids, signal) => init.storeRun(from, cids, signal).then((run) => findTaken(store, cids, run)),
    mayPush: (peer) => members.mayPush(peer),
    authorizePush: (peer) => members.authorizePush?.(peer),
    filterFor: (peer) => members.filterFor?.(peer),
    lease: () => members.lease(),
    isPinned: init.isPinned,
    served(blocks, bytes) {
      init.onServed?.(bytes)
      members.transferred?.('served', blocks, bytes)
    },
    refused: (peer, code) => members.refused?.(peer, code),
    judge: (peer, verdict) => members.judge(peer, verdict),
    log,
  })
  return {
    name: 'blocks',
    client,
    pushTo: (peer, signal) => openPush(open, peer, signal),
    settled: (root, peerId) => handler.settled(root, peerId),
    start: () => handler.start(),
    async stop() {
      client.stop()
      await handler.stop()
    },
  }
}
