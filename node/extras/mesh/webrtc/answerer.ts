import type { Libp2p, PeerId } from '@libp2p/interface'
import { serveCalls } from '../../../../protocols/shared/call.ts'
import { asError, CodedError } from '../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { CONNECT_TIMEOUT_MS, descriptionCodec, OFFERS, type Description } from '../../../../protocols/webrtc/index.ts'
import type { Metrics } from '../../../base/telemetry/metrics.ts'
import { componentsOf, isWebRtc } from '../../../mesh/network/index.ts'
import { allowedCandidates } from './candidates.ts'
import { findStun } from './find-stun.ts'
import type { Library } from './library.ts'
import { Session } from './session.ts'

const OF_PEER = { burst: 4, ratePerSecond: 1 / 15 }
const OF_ALL = { burst: 32, ratePerSecond: 2 }
const MAX_SESSIONS = 128
/** A page that was reloaded leaves a session behind, until ICE notices. */
const MAX_SESSIONS_PER_PEER = 2
const MAX_TRACKED_PEERS = 4096

/** Answers the offers of members, and hands each data channel to libp2p as an inbound connection. */
export class Answerer {
  /** Why the library could not be loaded. */
  failure: Error | undefined
  readonly #libp2p: Libp2p
  readonly #load: () => Library
  readonly #sessions = new Set<Session>()
  readonly #allowances = new TokenBuckets(MAX_TRACKED_PEERS)
  readonly #stopped = new AbortController()
  readonly #offers
  readonly #bytes
  #library: Library | undefined

  /** @param load - is called at the first offer */
  constructor(libp2p: Libp2p, metrics: Metrics, load: () => Library) {
    this.#libp2p = libp2p
    this.#load = load
    this.#offers = metrics.counter('kairos_webrtc_offers_total', 'WebRTC offers of members, by outcome', ['outcome'])
    this.#bytes = metrics.counter('kairos_webrtc_bytes_total', 'Bytes of WebRTC connections', ['direction'])
    const open = metrics.gauge('kairos_webrtc_connections_entries', 'Admitted WebRTC connections')
    metrics.beforeScrape(() => open.set(this.connections))
  }

  get connections(): number {
    return this.#libp2p.getConnections().filter(({ remoteAddr }) => isWebRtc(remoteAddr)).length
  }

  start(): Promise<void> {
    const answer = async (offer: Description, peer: PeerId) => descriptionCodec.encode(await this.#answer(offer, peer))
    return serveCalls(this.#libp2p, OFFERS, answer, this.#stopped.signal)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#libp2p.unhandle(OFFERS.id)
    for (const session of this.#sessions) session.end(new CodedError('E_STOPPING', 'the node is stopping'))
  }

  async #answer(offer: Description, peer: PeerId): Promise<Description> {
    const refusal = this.#refusalFor(peer)
    if (refusal !== undefined) {
      this.#offers.inc({ outcome: 'refused' })
      throw new CodedError('E_WEBRTC_REFUSED', refusal)
    }
    const session = this.#open(peer)
    try {
      const { refusesHost } = componentsOf(this.#libp2p).connectionGater
      const mayReceive = (host: string, port: number) => allowedCandidates([{ host, port }], refusesHost).length > 0
      const servers = await findStun(this.#libp2p, mayReceive, session.ended)
      const candidates = allowedCandidates(offer.candidates, refusesHost)
      return await session.answer(this.#library!, { ...offer, candidates }, servers)
    } catch (error) {
      session.end(asError(error))
      throw error
    }
  }

  #refusalFor(peer: PeerId): string | undefined {
    if (this.#stopped.signal.aborted) return 'the node is stopping'
    if (this.#libp2p.getConnections(peer).every(({ direct }) => direct)) return 'the connection is not relayed'
    const nowMs = performance.now()
    if (!this.#allowances.take(peer.toString(), OF_PEER, nowMs) || !this.#allowances.take('all', OF_ALL, nowMs))
      return 'there are too many offers'
    if (this.#sessions.size >= MAX_SESSIONS) return `the node has ${MAX_SESSIONS} WebRTC connections`
    try {
      if (this.failure === undefined) this.#library ??= this.#load()
    } catch (error) {
      this.failure = asError(error)
    }
    return this.#library === undefined ? 'the node cannot load its WebRTC library' : undefined
  }

  #open(peer: PeerId): Session {
    const { logger, upgrader } = componentsOf(this.#libp2p)
    const log = logger.forComponent('kairos:webrtc')
    const older = [...this.#sessions].filter((one) => one.peer.equals(peer))
    if (older.length >= MAX_SESSIONS_PER_PEER) older[0]!.end(new CodedError('E_WEBRTC_FAILED', 'it was replaced'))
    const session = new Session({ peer, log, onBytes: (direction, bytes) => this.#bytes.inc({ direction }, bytes) })
    this.#sessions.add(session)
    session.ended.addEventListener('abort', () => this.#sessions.delete(session))
    const late = setTimeout(() => session.end(new CodedError('E_TIMEOUT', 'no path was found')), CONNECT_TIMEOUT_MS)
    void session.opened
      .then((connection) => upgrader.upgradeInbound(connection, { signal: session.ended }))
      .then(
        () => this.#offers.inc({ outcome: 'connected' }),
        (error: unknown) => {
          log('no WebRTC connection to %p: %e', peer, error)
          this.#offers.inc({ outcome: 'failed' })
          session.end(asError(error))
        },
      )
      .finally(() => clearTimeout(late))
    return session
  }
}
