import type { PeerId, Stream } from '@libp2p/interface'
import { callPeer, type Protocol } from '../../../protocols/learn/index.ts'
import { query } from '../../../protocols/query/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { peerOf } from '../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../base/host/node-context.ts'

const MAX_NODES = 16
const OPEN_TIMEOUT_MS = 10_000

/** Finds and calls the full nodes of other operators. */
export class Peers<Request> {
  readonly #node: NodeContext
  readonly #protocol: Protocol<Request>
  readonly #topic: string

  /** @param topic - the query that makes a peer load the feature */
  constructor(node: NodeContext, protocol: Protocol<Request>, topic: string) {
    this.#node = node
    this.#protocol = protocol
    this.#topic = topic
  }

  /** The cells that operators' names or cell names stand for, without repetitions. */
  cellsNamed(names: readonly string[]): string[] {
    const { operators } = this.#node.mesh.state
    const cells = names.map((name) => {
      const found = operators.find(({ cell }) => cell === name) ?? operators.find((one) => one.name === name)
      if (found !== undefined) return found.cell
      const hint = `the operators are ${operators.map(({ cell }) => cell).join(', ')}`
      throw new CodedError('E_INVALID_INPUT', `the mesh has no operator ${name}`, { hint })
    })
    return [...new Set(cells)]
  }

  /** The cell of which a peer is a full node. */
  cellOf(peer: PeerId): string | undefined {
    const member = this.#node.membership.member(peer)
    if (member !== undefined) return member.role === 'full' ? member.cell : undefined
    return this.#node.mesh.state.operators.find(({ members }) => members.some((key) => peerOf(key).equals(peer)))?.cell
  }

  /** The full nodes of a cell other than this node, those that are connected first. */
  nodesOf(cell: string): PeerId[] {
    const { libp2p } = this.#node.network
    const connected = libp2p.getPeers().filter((peer) => this.cellOf(peer) === cell)
    const listed = this.#node.mesh.state.operators.find((one) => one.cell === cell)?.members.map(peerOf) ?? []
    const others = listed.filter((peer) => ![libp2p.peerId, ...connected].some((one) => one.equals(peer)))
    return [...connected, ...others].slice(0, MAX_NODES)
  }

  call(peer: PeerId, request: Request, maxBytes: number, signal: AbortSignal): Promise<Uint8Array> {
    return callPeer((ended) => this.#open(peer, ended), this.#protocol.requests.encode(request), { signal, maxBytes })
  }

  async #open(peer: PeerId, ended: AbortSignal): Promise<Stream> {
    const { network } = this.#node
    const signal = AbortSignal.any([ended, AbortSignal.timeout(OPEN_TIMEOUT_MS)])
    const open = () => openStream(network.libp2p, peer, this.#protocol.id, { signal })
    if (network.libp2p.getConnections(peer).length === 0) await network.connect(peer.toString(), signal)
    try {
      return await open()
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'UnsupportedProtocolError') throw error
    }
    try {
      for await (const _ of query(network.libp2p, peer, { what: this.#topic, params: {} }, { signal })) continue
    } catch (cause) {
      throw new CodedError(
        'E_LEARN_BROKEN',
        `the node does not offer \`kairos ${this.#topic}\` and may need an upgrade`,
        { cause },
      )
    }
    return open()
  }
}
