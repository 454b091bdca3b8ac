import type { Connection, Libp2p, PeerId } from '@libp2p/interface'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import type { Service } from '../../../base/host/service.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { OwnCell } from '../types.ts'
import { ticker, type Scheduled, type Task } from '../../../base/host/task.ts'

/** A site keeps this many full nodes, so that no single one can silence it. */
export const PEERS_OF_SITE = 2
const TICK_MS = 5_000
/** A further connection stays open for at least this long, because a command may use it again. */
const SPARE_MS = 20_000
/** The pause before a preferred node is dialled again. */
const REDIAL_MS = 60_000
/** These streams stay open while nothing happens, and move to another peer by themselves. */
const STANDING = /^\/(meshsub|kairos\/(sync|time))\//

export interface FewPeersInit extends Scheduled {
  libp2p: Pick<Libp2p, 'peerId' | 'getPeers' | 'getConnections' | 'hangUp'>
  /** Whether the peer serves the chain. */
  keepsEpochs(peerId: string): boolean
  relays(): string[]
  dial(peerId: string): Promise<unknown>
  now?: () => number
}

/** Keeps a light node of a large mesh connected to two full nodes of its cell, and closes unused connections. */
export class FewPeers implements Service {
  readonly name = 'few peers'
  readonly #init: FewPeersInit
  readonly #ticker: Task
  #cell: OwnCell | undefined
  #dialledAt = -Infinity

  constructor(init: FewPeersInit) {
    this.#init = init
    this.#ticker = ticker(
      init,
      'keep few peers',
      TICK_MS,
      () => this.tick(),
      () => this.#cell !== undefined,
    )
  }

  async start(): Promise<void> {
    this.#ticker.start()
  }

  async stop(): Promise<void> {
    await this.#ticker.stop()
  }

  /** @param cell - undefined lets the node keep any peers */
  keepTo(cell: OwnCell | undefined): void {
    this.#cell = cell
    if (cell !== undefined) this.#ticker.resume()
  }

  tick(): void {
    if (this.#cell === undefined) return
    const { libp2p, keepsEpochs, relays, dial } = this.#init
    const now = (this.#init.now ?? machineTime)()
    const peers = libp2p.getPeers()
    const connected = peers.map(String)
    const preferred = preferredBy(libp2p.peerId.toString(), this.#cell)
    const away = preferred.slice(0, PEERS_OF_SITE).filter((peerId) => !connected.includes(peerId))
    if (away.length > 0 && Math.abs(now - this.#dialledAt) >= REDIAL_MS) {
      this.#dialledAt = now
      for (const peerId of away) dial(peerId).catch(() => undefined)
    }
    const best = new Set([
      ...preferred.filter((peerId) => connected.includes(peerId)),
      ...connected.filter(keepsEpochs),
    ])
    // A node without enough full nodes may need any peer to find more.
    if (best.size < PEERS_OF_SITE && peers.length <= 2 * PEERS_OF_SITE) return
    const kept = new Set([...[...best].slice(0, PEERS_OF_SITE), ...relays()])
    const isSpare = (peer: PeerId): boolean =>
      !kept.has(peer.toString()) && libp2p.getConnections(peer).every((connection) => isIdle(connection, now))
    for (const peer of peers.filter(isSpare)) libp2p.hangUp(peer).catch(() => undefined)
  }
}

/** Each site orders the members differently, which spreads the sites evenly. A validator is first, since it tells the time. */
export function preferredBy(site: string, { members, validators }: OwnCell): string[] {
  const order = members
    .map((peerId) => ({ peerId, rank: Buffer.from(sha256(Buffer.from(site + peerId))) }))
    .sort((a, b) => Buffer.compare(a.rank, b.rank))
    .map(({ peerId }) => peerId)
  return [...new Set([...order.filter((peerId) => validators.includes(peerId)).slice(0, 1), ...order])]
}

function isIdle({ timeline, streams }: Connection, now: number): boolean {
  return now - timeline.open > SPARE_MS && streams.every(({ protocol }) => STANDING.test(protocol))
}
