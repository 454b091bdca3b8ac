import type { PeerId } from '@libp2p/interface'
import { answerCodec, READINGS } from '../../../protocols/readings/index.ts'
import type { Answers, Op, ReadingsRequest, RequestOf } from '../../../protocols/readings/index.ts'
import { callPeer } from '../../../protocols/shared/call.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { askCell, reachFeature, type AskRules } from '../../mesh/membership/index.ts'

const ASKING: AskRules = { final: /^E_(READINGS_(INVALID|CHANGED|FULL)|FORBIDDEN|NOT_KEPT)$/ }
const OPEN_TIMEOUT_MS = 5000

export type Answerer = (request: ReadingsRequest, peerId: string, signal: AbortSignal) => Promise<Answers[Op]>

/** Sends requests to sites and cells. This node answers its own requests directly. */
export class Calls {
  readonly #node: NodeContext
  readonly #answer: Answerer

  constructor(node: NodeContext, answer: Answerer) {
    this.#node = node
    this.#answer = answer
  }

  async peer<Of extends Op>(
    peer: PeerId,
    request: RequestOf<Of> & { op: Of },
    signal: AbortSignal,
  ): Promise<Answers[Of]> {
    const { membership } = this.#node
    const peerId = peer.toString()
    if (peerId === membership.self.peerId) return (await this.#answer(request, peerId, signal)) as Answers[Of]
    const name = membership.member(peer)?.name ?? peerId
    const protocol = {
      id: READINGS.id,
      topic: 'backlog',
      openTimeoutMs: OPEN_TIMEOUT_MS,
      lacks: 'cannot keep readings',
    }
    const stream = await reachFeature(this.#node, peer, protocol, signal)
    const bytes = await callPeer(async () => stream, READINGS, request, { signal, maxBytes: answerCodec.maxBytes })
    const answer = answerCodec.decode(bytes)[request.op]
    if (answer === undefined) throw new CodedError(READINGS.brokenCode, `${name} answered another request`)
    return answer as Answers[Of]
  }

  async cell<Of extends Op>(
    cell: string,
    request: RequestOf<Of> & { op: Of },
    signal: AbortSignal,
  ): Promise<Answers[Of]> {
    const { membership, cellState, network } = this.#node
    if (cellState !== undefined && cell === membership.self.cell)
      return this.peer<Of>(network.libp2p.peerId, request, signal)
    return askCell(this.#node, ASKING, { cell, signal }, (peer) => this.peer<Of>(peer, request, signal))
  }
}
