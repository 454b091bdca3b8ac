import type { PeerId } from '@libp2p/interface'
import { answerCodec, READINGS } from '../../../protocols/readings/index.ts'
import type { Answers, Op, ReadingsRequest, RequestOf } from '../../../protocols/readings/index.ts'
import { callPeer } from '../../../protocols/shared/call.ts'
import { asError, CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { fullNodesOf, openFeatureStream } from '../../mesh/membership/index.ts'

/** Every full node of a cell would answer the same. After any other failure the next one is asked. */
const FINAL = /^E_(READINGS_(INVALID|CHANGED|FULL)|FORBIDDEN)$/
const OPEN_TIMEOUT_MS = 5000

export type Answerer = (request: ReadingsRequest, peerId: string, signal: AbortSignal) => Promise<Answers[Op]>

/** Sends requests to sites and cells. This node answers its own requests directly. */
export class Calls {
  readonly #node: NodeContext
  readonly #answer: Answerer
  /** The full node of each cell that answered last. */
  readonly #preferred = new Map<string, string>()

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
    const missing = (cause: unknown): Error =>
      codeOf(cause) === 'E_QUERY_UNKNOWN'
        ? new CodedError('E_MEMBER_OUTDATED', `${name} cannot keep readings`, { hint: `upgrade ${name}` })
        : asError(cause)
    const protocol = { id: READINGS.id, topic: 'backlog', openTimeoutMs: OPEN_TIMEOUT_MS, missing }
    const stream = await openFeatureStream(this.#node, peer, protocol, signal).catch((cause: unknown) => {
      if (/^E_(MEMBER_OUTDATED|FORBIDDEN)$/.test(codeOf(cause))) throw cause
      throw unreached(`${name} cannot be reached: ${messageOf(cause)}`)
    })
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
    const rank = (peer: PeerId): number => Number(peer.toString() !== this.#preferred.get(cell))
    let failure: unknown
    for (const peer of fullNodesOf(this.#node, cell).sort((a, b) => rank(a) - rank(b))) {
      try {
        const answer = await this.peer<Of>(peer, request, signal)
        this.#preferred.set(cell, peer.toString())
        return answer
      } catch (error) {
        signal.throwIfAborted()
        if (FINAL.test(codeOf(error))) throw error
        if (rank(peer) === 0) this.#preferred.delete(cell)
        if (codeOf(error) !== 'E_PEER_UNREACHABLE') failure ??= error
      }
    }
    throw failure ?? unreached(`no full node of the cell ${cell} can be reached`)
  }
}

function unreached(message: string): CodedError {
  return new CodedError('E_PEER_UNREACHABLE', message, { hint: '`kairos peers` shows the connections' })
}
