import type { PeerId, Stream } from '@libp2p/interface'
import { answerCodec, READINGS } from '../../../protocols/readings/index.ts'
import type { Answers, Op, ReadingsRequest, RequestOf } from '../../../protocols/readings/index.ts'
import { callPeer } from '../../../protocols/shared/call.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { askCell, reachFeature, type AskRules } from '../../mesh/membership/index.ts'

const ASKING: AskRules = { final: /^E_(READINGS_(INVALID|CHANGED|FULL)|FORBIDDEN|NOT_KEPT)$/ }
const OPEN_TIMEOUT_MS = 5000
const HURRIED_OPEN_MS = 2000
const PROBE_PAUSE_MS = 1000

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
    const stream = await this.reach(peer, signal)
    const bytes = await callPeer(async () => stream, READINGS, request, { signal, maxBytes: answerCodec.maxBytes })
    const answer = answerCodec.decode(bytes)[request.op]
    if (answer === undefined) throw new CodedError(READINGS.brokenCode, `${name} answered another request`)
    return answer as Answers[Of]
  }

  protected reach(peer: PeerId, signal: AbortSignal, openTimeoutMs = OPEN_TIMEOUT_MS): Promise<Stream> {
    const protocol = { id: READINGS.id, topic: 'backlog', openTimeoutMs, lacks: 'cannot keep readings' }
    return reachFeature(this.#node, peer, protocol, signal)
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

/** Fails at once for a node that could not be reached, and finds out in the background when it is back. */
export class HurriedCalls extends Calls {
  readonly #node: NodeContext
  readonly #patient: Calls
  readonly #stopped: AbortSignal
  /** The last failure of each silent node, and the connections that it had then. */
  readonly #silent = new Map<string, { error: unknown; connections: string[] }>()
  readonly #probed = new Set<string>()

  constructor(node: NodeContext, answer: Answerer, stopped: AbortSignal) {
    super(node, answer)
    this.#node = node
    this.#patient = new Calls(node, answer)
    this.#stopped = stopped
  }

  protected override async reach(peer: PeerId, signal: AbortSignal): Promise<Stream> {
    const [known, connections] = [this.#silent.get(`${peer}`), this.#listConnections(peer)]
    try {
      if (known !== undefined && connections.every((id) => known.connections.includes(id))) throw known.error
      this.#silent.delete(`${peer}`)
      return await super.reach(peer, signal, HURRIED_OPEN_MS)
    } catch (error) {
      if (signal.aborted || codeOf(error) !== 'E_PEER_UNREACHABLE') throw error
      this.#silent.set(`${peer}`, { error, connections })
      if (!this.#probed.has(`${peer}`)) void this.#probe(peer)
      throw error
    }
  }

  /** A refusal is a sign of life too. A node without a connection is tried again with the next request. */
  async #probe(peer: PeerId): Promise<void> {
    const id = `${peer}`
    this.#probed.add(id)
    do {
      const outcome = await this.#patient.peer(peer, { op: 'roots', signal: null }, this.#stopped).catch(codeOf)
      if (outcome === 'E_PEER_UNREACHABLE') await sleep(PROBE_PAUSE_MS, this.#stopped).catch(() => undefined)
      else this.#silent.delete(id)
    } while (this.#silent.has(id) && this.#listConnections(peer).length > 0 && !this.#stopped.aborted)
    this.#probed.delete(id)
  }

  #listConnections(peer: PeerId): string[] {
    return this.#node.network.libp2p.getConnections(peer).map(({ id }) => id)
  }
}
