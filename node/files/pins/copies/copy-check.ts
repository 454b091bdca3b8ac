/**
 * The one check before content is deleted because another copy exists: the holder of that copy hashes each block from
 * its own store (protocols/copies/spec.md). A status of `pinned` is only a record, and says nothing about the disk.
 */
import type { Libp2p, PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import {
  COPIES,
  copiesAnswerCodec,
  drainedAnswerCodec,
  type BlockState,
  type CopiesAnswer,
  type CopiesRequest,
} from '../../../../protocols/copies/index.ts'
import { callPeer, serveCalls } from '../../../../protocols/shared/call.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { openStream } from '../../../../protocols/shared/open-stream.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { Semaphore, Semaphores } from '../../../../protocols/shared/semaphore.ts'
import type { Handler } from '../../../../protocols/shared/serve.ts'
import type { Content } from '../../content/index.ts'
import { blockOf, readerOf } from '../audit/sample.ts'

const READERS = 4

export interface CopyCheckInit {
  libp2p: Libp2p
  content: Pick<Content, 'stored' | 'local' | 'mayServe'>
  /** Whether a full node of this node's cell is a member that sleeps. */
  sleeps(peerId: string): boolean
}

/**
 * Has a full node, which may be this one, hash at most MAX_CHECKED_BLOCKS blocks.
 *
 * @throws {CodedError} as `callPeer`
 */
export async function hashAt(
  init: CopyCheckInit,
  peerId: string,
  blocks: readonly CID[],
  signal: AbortSignal,
): Promise<CopiesAnswer> {
  const { libp2p } = init
  const request = { blocks: blocks.map(({ multihash }) => multihash.bytes) }
  if (peerId === libp2p.peerId.toString()) return hashHere(init, request.blocks, signal)
  const answer = copiesAnswerCodec.decode(await call(libp2p, peerId, request, signal))
  if (answer.blocks.length === blocks.length) return answer
  throw new CodedError(COPIES.brokenCode, 'the holder answered for other blocks')
}

/** Asks a member that is being drained whether the other holders can read its blocks of a pin. */
export function askDrained(libp2p: Libp2p, peerId: string, cid: string, signal: AbortSignal): Promise<boolean> {
  return call(libp2p, peerId, { drained: cid }, signal).then(drainedAnswerCodec.decode)
}

function call(libp2p: Libp2p, peerId: string, request: CopiesRequest, signal: AbortSignal): Promise<Uint8Array> {
  const open = (opening: AbortSignal) => openStream(libp2p, memberId(peerId), COPIES.id, { signal: opening })
  return callPeer(open, COPIES, request, { signal, maxBytes: copiesAnswerCodec.maxBytes })
}

async function hashHere(
  init: CopyCheckInit,
  asked: readonly Uint8Array[],
  signal: AbortSignal,
  outsider?: PeerId,
): Promise<CopiesAnswer> {
  const { content, libp2p } = init
  const read = readerOf((cid) => content.stored(cid))
  const blocks: BlockState[] = []
  for (const multihash of asked) {
    signal.throwIfAborted()
    const cid = blockOf(multihash)
    if (outsider !== undefined && !(await content.mayServe(`${outsider}`, cid))) {
      blocks.push('missing')
      continue
    }
    const [isWhole, isPinned] = [(await read(multihash)) !== undefined, await content.local.isPinned(cid)]
    // The store reports a damaged block by itself, but not one that it has no record of.
    if (isPinned && !isWhole) content.local.damaged(cid)
    blocks.push(isWhole ? (isPinned ? 'pinned' : 'unpinned') : 'missing')
  }
  return { blocks, sleeps: init.sleeps(libp2p.peerId.toString()) }
}

/** Answers the checks of other nodes. A light node of the cell may ask about blocks that it may write but not read. */
export function createCopiesHandler(
  init: CopyCheckInit,
  answerDrained: (cid: string, peer: PeerId, signal: AbortSignal) => Promise<boolean>,
  isOfCell: (peer: PeerId) => boolean,
): Handler {
  const [each, all] = [new Semaphores(1), new Semaphore(READERS)]
  let stopped = new AbortController()
  async function answer(request: CopiesRequest, peer: PeerId, signal: AbortSignal): Promise<Uint8Array> {
    if ('drained' in request) return drainedAnswerCodec.encode(await answerDrained(request.drained, peer, signal))
    const { blocks } = request
    const leave = await each.take(peer.toString(), signal)
    return copiesAnswerCodec.encode(
      await all.run(() => hashHere(init, blocks, signal, isOfCell(peer) ? undefined : peer), signal).finally(leave),
    )
  }
  return {
    start() {
      stopped = new AbortController()
      return serveCalls(init.libp2p, COPIES, answer, stopped.signal)
    },
    stop() {
      stopped.abort(new CodedError('E_STOPPING', 'the node is stopping'))
      return init.libp2p.unhandle(COPIES.id)
    },
  }
}
