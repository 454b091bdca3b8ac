import type { Libp2p, PeerInfo } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import { multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { readFrames, sendFrames } from '../../../../protocols/shared/frames.ts'
import { isUnsupported } from '../../../../protocols/shared/open-stream.ts'
import { lookUpServers, providerMessage, withoutPeer } from '../../../mesh/network/index.ts'
import type { PeerConfig } from './peer.ts'
import { locate, type Placed } from './server-map.ts'

const DIAL_MS = 20_000
const SEND_MS = 60_000
const MAX_ANSWER_BYTES = 262_144
/** The start of a FIND_NODE request. The length of the key and the key follow. */
const FIND_NODE = [0x08, 4, 0x12]

export interface Server extends Placed, PeerInfo {
  /** The peer id as text. */
  name: string
}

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
  readonly #onLookup: (() => void) | undefined
  /** The connected peers that serve the DHT. */
  readonly #servers = new Set<string>()
  /** Twenty servers get the same message. Each group has CID objects of its own. */
  readonly #records = new WeakMap<CID, Uint8Array>()
  #failure: Obstacle | undefined

  constructor(libp2p: Libp2p, dht: KadDHT, config: PeerConfig, onLookup?: () => void) {
    this.#onLookup = onLookup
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

  /** When this changes, all provider records must be sent again. */
  get context(): string {
    const { dht, bootstrap } = this.#config
    return [dht, ...bootstrap, ...this.#libp2p.getMultiaddrs().map(String)].sort().join(' ')
  }

  get obstacle(): Obstacle | undefined {
    if (this.#libp2p.getMultiaddrs().length === 0)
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

  async lookUp(key: Uint8Array, signal: AbortSignal): Promise<Server[]> {
    this.#onLookup?.()
    const heard = await lookUpServers(this.#dht, this.#libp2p.peerId, key, { signal }).catch((error: unknown) => {
      throw signal.aborted ? new Error('the DHT did not answer in time') : error
    })
    return heard.map(({ peer, state }) => ({
      ...peer,
      name: String(peer.id),
      place: locate(peer.id.toMultihash().bytes),
      hasAnswered: state === 'answered',
    }))
  }

  /**
   * Sends provider records on one stream. A server acknowledges none of them, but it reads in order, so its answer to a
   * request behind them shows that it has read them all.
   *
   * @param listBlocks - is called when the stream is open
   */
  async provide({ id, multiaddrs }: Server, listBlocks: () => CID[], stopped: AbortSignal): Promise<void> {
    const libp2p = this.#libp2p
    const signal = anySignal([stopped, AbortSignal.timeout(SEND_MS)])
    // The peer store may have forgotten the server since the lookup.
    if (libp2p.getConnections(id).length === 0) await libp2p.peerStore.merge(id, { multiaddrs })
    const stream = await libp2p.dialProtocol(id, this.#config.dht, { signal })
    const answers = readFrames(stream, { maxFrameBytes: MAX_ANSWER_BYTES, signal })
    try {
      const [own, addresses] = [libp2p.peerId.toMultihash().bytes, libp2p.getMultiaddrs().map(withoutPeer)]
      const records = listBlocks().map((cid) => {
        return this.#records.getOrInsertComputed(cid, () => providerMessage(cid, libp2p.peerId, addresses))
      })
      sendFrames(stream, [...records, Uint8Array.of(...FIND_NODE, own.length, ...own)])
      if ((await answers.next()).done === true) throw new Error('the server has closed the stream without an answer')
    } finally {
      await answers.return(undefined)
    }
  }

  /** Whether the DHT names us as a provider of the block before the signal aborts. */
  async isProvider(cid: CID, signal: AbortSignal): Promise<boolean> {
    this.#onLookup?.()
    try {
      for await (const event of this.#dht.findProviders(cid, { signal }))
        if (event.name === 'PROVIDER' && event.providers.some(({ id }) => id.equals(this.#libp2p.peerId))) return true
    } catch (error) {
      if (!signal.aborted) throw error
    }
    return false
  }

  /** kad-dht reports success even if it has reached nobody. @throws in that case */
  async put(key: Uint8Array, record: Uint8Array, signal: AbortSignal): Promise<number> {
    this.#onLookup?.()
    let answers = 0
    for await (const event of this.#dht.put(key, record, { signal }))
      if (event.name === 'PEER_RESPONSE' && event.messageName === 'PUT_VALUE') answers++
    if (answers === 0) throw new Error('no peer of the DHT accepted the record')
    return answers
  }
}
