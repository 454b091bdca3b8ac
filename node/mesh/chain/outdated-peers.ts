import type { EarlyContext } from '../../base/host/node-context.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'

/** One such node holds a motion back, so a few are enough to remember. */
const MAX_OUTDATED = 64

type Node = Pick<EarlyContext, 'membership' | 'chain' | 'network'>

/** The nodes that this one has met and that cannot follow a version of the chain. A restart must not forget them. */
export class OutdatedPeers {
  readonly #node: Node
  readonly #version: number
  readonly #store: Sublevel
  readonly #key: string
  #known: readonly string[] | undefined

  constructor(node: Node, version: number, store: Sublevel, key: string) {
    this.#node = node
    this.#version = version
    this.#store = store
    this.#key = key
  }

  /** Their peer ids, as of the last `recall`. */
  get known(): readonly string[] {
    return this.#known ?? []
  }

  /**
   * A node stays on the list until it connects with a later release, or is revoked.
   *
   * @param admitted - peers that have just been admitted, and may not count as connected yet
   */
  async recall(...admitted: string[]): Promise<readonly string[]> {
    const { membership, chain, network } = this.#node
    const known =
      this.#known ??
      Buffer.from(this.#store.getSync(this.#key) ?? [])
        .toString()
        .split(' ')
        .filter(Boolean)
    const isRemoved = (peerId: string): boolean =>
      chain.state.operators.some(({ cell }) => membership.isRevoked(peerId, cell))
    const connected = new Set([...network.libp2p.getPeers().map(String), ...admitted])
    const outdated = [...new Set([...known, ...connected])]
      .filter((peerId) => !connected.has(peerId) || membership.isOutdated(peerId, this.#version))
      .filter((peerId) => !isRemoved(peerId))
      .slice(0, MAX_OUTDATED)
    this.#known = outdated
    if (outdated.join() !== known.join()) await this.#store.put(this.#key, Buffer.from(outdated.join(' ')))
    return this.#known
  }
}
