import type { PeerId } from '@libp2p/interface'
import type { Member } from '../../../../protocols/admission/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { callNode } from '../../../mesh/calls/index.ts'
import { askCell, type AskRules } from '../../../mesh/membership/index.ts'
import { ROUTES, type Answers, type Op, type RequestOf } from './peer-routes.ts'

const ASKING: AskRules = { final: /^E_(READINGS_(INVALID|CHANGED|FULL)|FORBIDDEN|NOT_KEPT)$/ }
const OPEN_TIMEOUT_MS = 5000
const HURRIED_OPEN_MS = 2000
const PROBE_PAUSE_MS = 1000

export type Answerer = (request: RequestOf<Op>, asker: Member, signal: AbortSignal) => Promise<Answers[Op]>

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
    const { self } = this.#node.membership
    const asked = request as RequestOf<Op>
    const answer = `${peer}` === self.peerId ? this.#answer(asked, self, signal) : this.call(peer, asked, signal)
    return answer as Promise<Answers[Of]>
  }

  protected call(
    peer: PeerId,
    { op, ...params }: RequestOf<Op>,
    signal: AbortSignal,
    openMs = OPEN_TIMEOUT_MS,
  ): Promise<unknown> {
    return callNode(this.#node, peer, ROUTES[op], params, { signal, openMs })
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

  protected override async call(peer: PeerId, request: RequestOf<Op>, signal: AbortSignal): Promise<unknown> {
    const [known, connections] = [this.#silent.get(`${peer}`), this.#listConnections(peer)]
    try {
      if (known !== undefined && connections.every((id) => known.connections.includes(id))) throw known.error
      this.#silent.delete(`${peer}`)
      return await super.call(peer, request, signal, HURRIED_OPEN_MS)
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
