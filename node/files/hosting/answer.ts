import type { PeerId } from '@libp2p/interface'
import { ANSWERS, type AnswerTo, type HostRequest } from '../../../protocols/host/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { isOfCell } from '../../mesh/membership/index.ts'
import { wantedCopies } from '../pins/index.ts'
import type { Tenants } from './tenants.ts'
import type { Host } from './host.ts'
import type { PinCopies } from './pin-copies.ts'

const FINDS = { burst: 30, ratePerSecond: 0.5 }

export interface Parts {
  node: NodeContext
  state: CellState
  tenants: Tenants
  host: Host
  pinCopies: PinCopies
}

/** Returns the handler of the protocol, which decides who may ask what. */
export function answerCalls({ node, state, tenants, host, pinCopies }: Parts) {
  const finds = new TokenBuckets(1024)
  async function answer(request: HostRequest, peer: PeerId, signal: AbortSignal): Promise<AnswerTo<HostRequest['op']>> {
    const member = node.membership.member(peer)
    if (request.op === 'find') {
      if (finds.take(peer.toString(), FINDS, performance.now())) return { heads: host.find(request.key) }
      throw new CodedError('E_HOST_BUSY', 'too many searches in this minute')
    }
    if (request.op === 'place' || request.op === 'copies') {
      if (!isOfCell(node.membership, peer, ['full', 'light']))
        throw new CodedError('E_HOST_DENIED', 'only the members of a cell may manage its copies')
      if (request.op === 'place') return pinCopies.place(request.cid, request, signal).then(() => ({}))
      return { copies: request.subjects.flatMap((subject) => wantedCopies(state.tree, subject).toArray()) }
    }
    if (member?.role !== 'full')
      throw new CodedError('E_HOST_DENIED', 'only the full nodes of a tenant may ask its host')
    await state.read()
    const { cell } = member
    if (request.op === 'release') return host.release(cell, request.subject).then(() => ({}))
    const { spaceBytes, usedBytes } = tenants.allowed(cell)
    if (request.op === 'status') return host.status(cell, request, signal)
    if (request.op === 'hold') return host.hold(member, request, signal)
    if (request.op === 'prove') return host.prove(cell, request)
    return { spaceBytes, usedBytes }
  }
  return async (request: HostRequest, peer: PeerId, signal: AbortSignal): Promise<Uint8Array> =>
    ANSWERS[request.op].encode((await answer(request, peer, signal)) as never)
}
