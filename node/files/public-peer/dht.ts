import type { Libp2p } from '@libp2p/interface'
import type { KadDHT, QueryEvent } from '@libp2p/kad-dht'
import { multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import { isUnsupported } from '../../../protocols/shared/open-stream.ts'
import type { PeerConfig } from './peer.ts'

const DIAL_MS = 20_000

/** Why nothing can be announced, and what to do about it. */
export interface Obstacle {
  problem: string
  remedy: string
}

/** Sends records to a DHT, and reports how many peers they have reached. */
export class DhtClient {
  readonly #libp2p: Libp2p
  readonly #dht: KadDHT
  readonly #config: PeerConfig
  /** The connected peers that serve the DHT. */
  readonly #servers = new Set<string>()
  #failure: Obstacle | undefined
  /** The addresses under which the DHT was seen to name us as a provider. */
  #confirmed = ''

  constructor(libp2p: Libp2p, dht: KadDHT, config: PeerConfig) {
    this.#libp2p = libp2p
    this.#dht = dht
    this.#config = config
    libp2p.addEventListener('peer:identify', ({ detail: { peerId, protocols, connection } }) => {
      if (!protocols.includes(config.dht) || connection.status !== 'open') return
      this.#servers.add(String(peerId))
      this.#failure = undefined
    })
    libp2p.addEventListener('peer:disconnect', ({ detail }) => this.#servers.delete(String(detail)))
  }

  get servers(): number {
    return this.#servers.size
  }

  get addresses(): string {
    return this.#libp2p.getMultiaddrs().join(' ')
  }

  get obstacle(): Obstacle | undefined {
    if (this.addresses === '')
      return {
        problem: 'the public peer has no address that the peers of its DHT can dial',
        remedy: 'forward a port to it, and set ipfs.peer.announce to the public address',
      }
    return this.#failure
  }

  /** Dials the bootstrap peers unless a server of the DHT is connected. @throws if none is connected afterwards */
  async connect(signal: AbortSignal): Promise<void> {
    if (this.servers > 0) return
    const { bootstrap, dht } = this.#config
    // A peer is identified once for each connection, so one that failed at that, or served no DHT then, needs a new one.
    for (const connection of this.#libp2p.getConnections())
      if (connection.direction === 'outbound') connection.abort(new Error('the peer serves no DHT'))
    const within = anySignal([signal, AbortSignal.timeout(DIAL_MS)])
    const failures = await Promise.all(
      bootstrap.map(async (address) => {
        let remedy = 'check ipfs.peer.bootstrap and the firewall'
        try {
          const connection = await this.#libp2p.dial(multiaddr(address), { signal: within })
          remedy = 'check ipfs.peer.dht; within a private network Kubo speaks /ipfs/lan/kad/1.0.0'
          const stream = await connection.newStream(dht, { signal: within }).catch((error: unknown) => {
            throw isUnsupported(error) ? new Error(`it does not serve ${dht}`) : error
          })
          return void (await stream.close({ signal: within }))
        } catch (error) {
          return { problem: `no bootstrap peer leads to a DHT (${address}: ${messageOf(error)})`, remedy }
        }
      }),
    )
    this.#failure = failures.includes(undefined) || this.servers > 0 ? undefined : failures[0]
    if (this.#failure !== undefined) throw new Error(this.#failure.problem)
  }

  /** A server does not acknowledge a provider record, so the first one for each set of addresses is looked up again. */
  async provide(cid: CID, signal: AbortSignal): Promise<number> {
    const { addresses } = this
    // kad-dht would otherwise go on announcing the CID by itself after its pin has been withdrawn.
    const peers = await answersIn(this.#dht.provide(cid, { signal }), 'ADD_PROVIDER').finally(() =>
      this.#dht.cancelReprovide(cid),
    )
    if (this.#confirmed === addresses) return peers
    for await (const event of this.#dht.findProviders(cid, { signal }))
      if (event.name === 'PROVIDER' && event.providers.some(({ id }) => id.equals(this.#libp2p.peerId))) {
        this.#confirmed = addresses
        return peers
      }
    throw new Error('the DHT does not return the provider record that it was sent')
  }

  put(key: Uint8Array, record: Uint8Array, signal: AbortSignal): Promise<number> {
    return answersIn(this.#dht.put(key, record, { signal }), 'PUT_VALUE')
  }
}

/** kad-dht reports success even if it has reached nobody. @throws in that case */
async function answersIn(events: AsyncIterable<QueryEvent>, message: string): Promise<number> {
  let answers = 0
  for await (const event of events) if (event.name === 'PEER_RESPONSE' && event.messageName === message) answers++
  if (answers === 0) throw new Error('no peer of the DHT has taken the record')
  return answers
}
