import type { Connection, Stream } from '@libp2p/interface'
import { JOINER_PROTOCOL, refuse, type AdmissionHost } from '../../../protocols/admission/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import { encrypterOf } from '../network/index.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import { JOINER_RATES, JoinerRelay, MAX_JOINERS } from './joiner-relay.ts'

const MAX_TRACKED_RELAYS = 256
const CLOSE_TIMEOUT_MS = 1_000

/** Runs on relays and full nodes. Both forward joiners, and full nodes also redeem the tickets of forwarded joiners. */
export class Joiners {
  readonly #node: NodeContext
  /** A relay may belong to another operator, so this node does not rely on the relay's limits. */
  readonly #rates = new TokenBuckets(MAX_TRACKED_RELAYS)

  constructor(node: NodeContext) {
    this.#node = node
  }

  async start(): Promise<void> {
    const { membership, network, config, clock } = this.#node
    if (config.network.relay.enabled !== false) {
      const relay = new JoinerRelay({ libp2p: network.libp2p, membership, now: clock.latest })
      membership.host.forward = (request, signal) => relay.forward(request, signal)
    }
    if (membership.self.role !== 'full') return
    await network.libp2p.handle(JOINER_PROTOCOL, (stream, connection) => this.#receive(stream, connection), {
      maxInboundStreams: MAX_JOINERS.cell,
    })
  }

  async stop(): Promise<void> {
    delete this.#node.membership.host.forward
    await this.#node.network.libp2p.unhandle(JOINER_PROTOCOL)
  }

  /** Runs one admission exchange on the stream and closes it. No other protocol is ever spoken there. */
  async #receive(stream: Stream, { remotePeer: relay }: Connection): Promise<void> {
    const { membership, network, config, privateKey, log } = this.#node
    if (!this.#rates.take(relay.toString(), JOINER_RATES.cell, machineTime()))
      return stream.abort(refuse('E_PASS_BUSY'))
    try {
      const create = await encrypterOf(config.security.transport, ticketsOnly(membership.host))
      const upgrader = { getStreamMuxers: () => new Map() }
      const encrypter = create({ privateKey, peerId: network.libp2p.peerId, logger: log, upgrader } as never)
      const { connection } = await encrypter.secureInbound(stream, { skipStreamMuxerNegotiation: true })
      await connection.close({ signal: AbortSignal.timeout(CLOSE_TIMEOUT_MS) })
    } catch (error) {
      // The encrypter has already reported a refusal.
      stream.abort(error as Error)
    }
  }
}

/** This host has no `forward`, so a joiner cannot go on to another node. */
function ticketsOnly({ hello, admit, accepted, refused }: AdmissionHost): AdmissionHost {
  return {
    hello,
    admit: async (remote, theirs) => {
      if (theirs.ticket === undefined) throw refuse('E_CERT_MISSING')
      return admit(remote, theirs)
    },
    accepted,
    refused,
  }
}
