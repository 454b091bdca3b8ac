import type { ComponentLogger, Libp2p, PeerId, Stream } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import type { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { drained } from '../../../../protocols/shared/drain.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { sendFrames } from '../../../../protocols/shared/frames.ts'
import { openStream } from '../../../../protocols/shared/open-stream.ts'
import type { Service } from '../../../base/host/service.ts'
import { ticker, type Scheduled, type Task } from '../../../base/host/task.ts'
import { BUCKET_SIZE, dhtProtocol } from './dht.ts'
import type { DhtDatastore } from './dht-datastore.ts'
import { providerMessage } from './provider-message.ts'
import { ToldRoots } from './told-roots.ts'
import type { Provider } from '../types.ts'

const PROVIDE_TIMEOUT_MS = 60_000
/** A silent peer delays the next roots by at most this time. */
const TELL_TIMEOUT_MS = 5_000
const RETRY_MS = 5_000
/** When no peer took a root, it is tried again when another peer comes, and no sooner than that. */
const PAUSE_MS = 60_000
/** The most roots that wait to be announced. kad-dht's own hourly round announces the rest. */
const MAX_WAITING = 10_000
/** The number of roots that are announced to a peer over one stream. */
const ROOTS_AT_ONCE = 256
/** The pause for each announced root. A root costs every peer a write, and in a burst the content itself goes first. */
const REST_PER_ROOT_MS = 4
/** The shortest pause after a round, whose lookup and streams cost as much for one root as for many. */
const REST_MS = 250
/** This many new roots during a pause are a burst. It extends the pause by REST_MS, at most MAX_BURST_RESTS times. */
const BURST_ROOTS = 16
const MAX_BURST_RESTS = 40
/** Roots that are looked up at once, where the mesh is too large for a stream to each peer. */
const LOOKUPS_AT_ONCE = 4

export interface ProviderRecordsInit extends Scheduled {
  libp2p: Libp2p
  dht: Pick<KadDHT, 'provide' | 'getClosestPeers'>
  meshId: string
  /** Where kad-dht keeps its records. */
  records: Pick<DhtDatastore, 'tellLater' | 'told' | 'untold'>
  logger: ComponentLogger
}

/** Tells the DHT which content roots this node holds: roots only, never single blocks. */
export class ProviderRecords implements Service {
  readonly name = 'roots'
  readonly #libp2p: Libp2p
  readonly #dht: ProviderRecordsInit['dht']
  readonly #meshId: string
  readonly #records: ProviderRecordsInit['records']
  readonly #log: ReturnType<ComponentLogger['forComponent']>
  readonly #waiting = new Map<string, CID>()
  readonly #told = new ToldRoots()
  readonly #stopped = new AbortController()
  readonly #task: Task
  #resting: NodeJS.Timeout | undefined
  #isTelling = false
  #pausedUntil = 0
  /** The number of roots since the start. Its growth reveals a burst. */
  #provided = 0

  constructor({ libp2p, dht, meshId, records, logger, scheduler }: ProviderRecordsInit) {
    this.#task = ticker({ scheduler }, 'announce content', RETRY_MS, () => void this.#next())
    this.#libp2p = libp2p
    this.#dht = dht
    this.#meshId = meshId
    this.#records = records
    this.#log = logger.forComponent('kairos:roots')
  }

  async start(): Promise<void> {
    this.#libp2p.addEventListener('peer:identify', this.#onPeer)
    this.#libp2p.addEventListener('peer:disconnect', this.#onGone)
    this.#task.start()
    void this.#resume().catch((error: unknown) => this.#log('reading the roots failed: %s', codeOf(error)))
  }

  async stop(): Promise<void> {
    void this.#task.stop()
    clearTimeout(this.#resting)
    this.#stopped.abort()
    this.#libp2p.removeEventListener('peer:identify', this.#onPeer)
    this.#libp2p.removeEventListener('peer:disconnect', this.#onGone)
  }

  provide(root: CID): void {
    if (!isTellable(root)) return
    // Store the root first, so that a stop or a crash before the announcement does not lose it.
    this.#keep(root)
    this.#wait(root)
    this.#provided += 1
    this.#next()
  }

  async *find(root: CID, signal: AbortSignal): AsyncGenerator<Provider> {
    // The DHT would wait for a first peer.
    if (this.#isAlone) return
    for await (const { id, multiaddrs } of this.#libp2p.contentRouting.findProviders(root, { signal })) {
      if (id.equals(this.#libp2p.peerId)) continue
      await this.#libp2p.peerStore.merge(id, { multiaddrs })
      yield { peerId: id.toString(), addresses: multiaddrs.map(String) }
    }
  }

  get #isAlone(): boolean {
    return this.#libp2p.getConnections().length === 0
  }

  /** Queues the roots that were not announced before the last stop. */
  async #resume(): Promise<void> {
    for await (const root of this.#records.untold()) {
      if (this.#waiting.size >= MAX_WAITING || this.#stopped.signal.aborted) return
      if (isTellable(root)) this.#wait(root)
    }
    this.#next()
  }

  #wait(root: CID): void {
    if (this.#waiting.size < MAX_WAITING) this.#waiting.set(root.toString(), root)
  }

  /** A failure comes from the database, which then stops the node. */
  #keep(root: CID): void {
    void this.#records.tellLater(root).catch(() => undefined)
  }

  readonly #onPeer = (): void => {
    this.#pausedUntil = 0
    this.#next()
  }

  readonly #onGone = ({ detail }: CustomEvent<PeerId>): void => {
    this.#told.forget(detail.toString())
  }

  readonly #next = (): void => {
    if (this.#isTelling || this.#waiting.size === 0 || this.#stopped.signal.aborted) return
    if (this.#isAlone || performance.now() < this.#pausedUntil) return
    const roots = [...this.#waiting.values().take(ROOTS_AT_ONCE)]
    for (const root of roots) this.#waiting.delete(root.toString())
    this.#isTelling = true
    void this.#tell(roots).then((untold) => {
      for (const root of untold) {
        this.#keep(root)
        this.#wait(root)
      }
      if (untold.length > 0) this.#pausedUntil = performance.now() + PAUSE_MS
      this.#rest(Math.max(REST_MS, roots.length * REST_PER_ROOT_MS), MAX_BURST_RESTS)
    })
  }

  /** @param moreRests - how many more times the pause may be extended */
  #rest(ms: number, moreRests: number): void {
    if (this.#stopped.signal.aborted) return
    const isFilling = this.#waiting.size > MAX_WAITING / 2
    const before = this.#provided
    const onEnd = (): void => {
      if (this.#provided - before >= BURST_ROOTS && moreRests > 0) this.#rest(REST_MS, moreRests - 1)
      else this.#onRested()
    }
    this.#resting = isFilling ? setTimeout(this.#onRested) : setTimeout(onEnd, ms)
  }

  readonly #onRested = (): void => {
    this.#isTelling = false
    this.#next()
  }

  /** Never rejects. @returns those that no peer took */
  async #tell(roots: readonly CID[]): Promise<readonly CID[]> {
    const signal = anySignal([this.#stopped.signal, AbortSignal.timeout(PROVIDE_TIMEOUT_MS)])
    try {
      const closest = await this.#closestTo(roots[0]!, signal)
      // In a mesh with fewer peers than that, every peer is among the closest to every root.
      const isLarge = Math.max(closest.length, this.#libp2p.getPeers().length) >= BUCKET_SIZE
      if (isLarge) return await this.#tellEach(roots)
      const told = await Promise.all(closest.map((peer) => this.#tellAll(peer, roots)))
      if (!told.includes(true)) return roots
      await this.#records.told(roots)
      return []
    } catch (error) {
      this.#log('providing %d roots failed: %s', roots.length, codeOf(error))
      return roots
    }
  }

  async #closestTo(root: CID, signal: AbortSignal): Promise<PeerId[]> {
    const peers: PeerId[] = []
    for await (const event of this.#dht.getClosestPeers(root.multihash.bytes, { signal }))
      if (event.name === 'FINAL_PEER') peers.push(event.peer.id)
    return peers
  }

  /** @returns whether the peer has received as many of the roots as it can store */
  async #tellAll(peer: PeerId, all: readonly CID[]): Promise<boolean> {
    const roots = this.#told.takeNews(peer.toString(), all)
    if (roots.length === 0) return true
    const signal = anySignal([this.#stopped.signal, AbortSignal.timeout(TELL_TIMEOUT_MS)])
    let stream: Stream | undefined
    const { peerId } = this.#libp2p
    const addresses = this.#libp2p.getMultiaddrs()
    try {
      stream = await openStream(this.#libp2p, peer, dhtProtocol(this.#meshId), { signal })
      const messages = roots.map((root) => providerMessage(root, peerId, addresses))
      if (!sendFrames(stream, messages)) await drained(stream, signal)
      await stream.close({ signal })
      return true
    } catch (error) {
      this.#told.forget(peer.toString())
      stream?.abort(new Error('not told in time'))
      this.#log('%p was not told of %d roots: %s', peer, roots.length, codeOf(error))
      return false
    }
  }

  async #tellEach(roots: readonly CID[]): Promise<readonly CID[]> {
    const untold: CID[] = []
    const left = roots.values()
    const tellNext = async (): Promise<void> => {
      for (const root of left) if (!(await this.#provide(root))) untold.push(root)
    }
    await Promise.all(Array.from({ length: LOOKUPS_AT_ONCE }, tellNext))
    return untold
  }

  /** @returns whether a peer took it */
  async #provide(root: CID): Promise<boolean> {
    let isTaken = false
    try {
      const signal = anySignal([this.#stopped.signal, AbortSignal.timeout(PROVIDE_TIMEOUT_MS)])
      for await (const event of this.#dht.provide(root, { signal }))
        isTaken ||= event.name === 'PEER_RESPONSE' && event.messageName === 'ADD_PROVIDER'
    } catch (error) {
      this.#log('providing %s failed: %s', root, codeOf(error))
    }
    return isTaken
  }
}

/** kad-dht reads a key as a CID of version 0. At any other hash it resets the stream, and the roots behind it are lost. */
function isTellable({ multihash }: CID): boolean {
  return multihash.code === sha256.code && multihash.size === 32
}
