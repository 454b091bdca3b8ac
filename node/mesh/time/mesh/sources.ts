import type { Libp2p } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { TimeDatagrams } from '../../../../protocols/time/datagrams.ts'
import { TimeLink, type ClockState, type DatagramAccess, type Exchange } from '../../../../protocols/time/index.ts'

const PINGS = 8
const BRIEF_PINGS = 3
/** A ping over UDP costs a fraction of one over the stream. */
const UDP_PINGS = 32
/** On a slow link, a burst ends early. */
const BURST_MS = 1000
const TIMEOUT_MS = 3500

/** How the last attempt to measure a peer went. */
export type Outcome = 'stream' | 'udp' | 'silent'

export interface Measurement {
  exchanges: Exchange[]
  state: ClockState
  askedAt: number
}

/** The streams to the validators whose clocks this node measures. */
export class Sources {
  /** Set if this node pings by UDP. */
  datagrams: TimeDatagrams | undefined
  readonly #libp2p: Libp2p
  readonly #links = new Map<string, TimeLink>()
  readonly #outcomes = new Map<string, Outcome>()

  constructor(libp2p: Libp2p) {
    this.#libp2p = libp2p
  }

  outcomeOf(peerId: string): Outcome {
    return this.#outcomes.get(peerId) ?? 'silent'
  }

  isConnected(peerId: string): boolean {
    return this.#libp2p.getConnections(peerIdFromString(peerId)).length > 0
  }

  /** Closes the streams to all other peers. */
  keepOnly(peerIds: readonly string[]): void {
    for (const peerId of new Set([...this.#outcomes.keys(), ...this.#links.keys()]))
      if (!peerIds.includes(peerId)) {
        this.#drop(peerId)
        this.#outcomes.delete(peerId)
      }
  }

  /**
   * @param isBrief - sends few pings, because the time is not in use, or the peer may have a thousand other nodes to answer
   * @returns undefined if the peer did not answer properly and in time
   */
  async measure(peerId: string, { isBrief = false, isAfterCrash = false } = {}): Promise<Measurement | undefined> {
    const late = new AbortController()
    const timer = setTimeout(() => {
      late.abort()
      this.#drop(peerId)
    }, TIMEOUT_MS).unref()
    try {
      const link = await this.#linkTo(peerId, late.signal)
      const askedAt = performance.now()
      const { state, udp } = await link.state(isAfterCrash)
      const quick = udp === null ? [] : await this.#pingByUdp(peerId, udp)
      const exchanges = quick.length > 0 ? quick : await burst(isBrief ? BRIEF_PINGS : PINGS, () => link.ping())
      this.#outcomes.set(peerId, quick.length > 0 ? 'udp' : 'stream')
      return { exchanges, state, askedAt }
    } catch {
      this.#drop(peerId)
      this.#outcomes.set(peerId, 'silent')
      return undefined
    } finally {
      clearTimeout(timer)
    }
  }

  async #linkTo(peerId: string, signal: AbortSignal): Promise<TimeLink> {
    const known = this.#links.get(peerId)
    if (known?.isOpen === true) return known
    const link = await TimeLink.open(this.#libp2p, peerIdFromString(peerId), signal)
    this.#links.set(peerId, link)
    signal.throwIfAborted()
    return link
  }

  /** A peer names only its port, so it cannot direct our packets to another machine. */
  async #pingByUdp(peerId: string, access: DatagramAccess): Promise<Exchange[]> {
    const { datagrams } = this
    const direct = this.#libp2p.getConnections(peerIdFromString(peerId)).find((connection) => connection.direct)
    const address = /^\/ip[46]\/([^/]+)/.exec(direct?.remoteAddr.toString() ?? '')?.[1]
    if (datagrams === undefined || address === undefined) return []
    return burst(UDP_PINGS, () => datagrams.ping(address, access))
  }

  #drop(peerId: string): void {
    this.#links.get(peerId)?.close()
    this.#links.delete(peerId)
  }
}

/** The burst ends at the first ping that is lost. */
async function burst(count: number, ping: () => Promise<Exchange | undefined>): Promise<Exchange[]> {
  const exchanges: Exchange[] = []
  const end = performance.now() + BURST_MS
  do {
    const exchange = await ping()
    if (exchange === undefined) break
    exchanges.push(exchange)
  } while (exchanges.length < count && performance.now() < end)
  return exchanges
}
