// Finds the closest servers for many keys with few lookups.
//
// The places of a DHT are the leaves of a binary tree. A zone is a largest subtree that has fewer than 20 servers, so one lookup
// of any key in a zone shows its extent and all its servers. The closest servers to a key are those of its own zone, followed by
// those of the neighbouring subtrees. The number of lookups therefore grows with the DHT, and not with the number of keys.
import { hash } from 'node:crypto'

/** A record goes to this many servers, and a server names this many in an answer. */
const CLOSEST = 20
/** If fewer of the closest servers have answered, the lookup may have ended far from its key. */
const MIN_ANSWERS = 5
/** It takes 2^depth hashes to make a key in a subtree. Only a crowd of forged ids makes a zone deeper than this. */
const MAX_DEPTH = 14

/** Returns the first 32 bits of the place that a key or a peer id has in the DHT. */
export const locate = (key: Uint8Array): number => Number.parseInt(hash('sha256', key).slice(0, 8), 16)

export interface Placed {
  place: number
  hasAnswered: boolean
}

/** A subtree without halves or servers is unexplored. */
interface Subtree<Server> {
  halves?: [Subtree<Server>, Subtree<Server>]
  servers?: Server[]
  /** A made-up key has been looked up here, so another would show no more. */
  wasProbed?: true
}

const readBit = (place: number, depth: number): 0 | 1 => ((place >>> (31 - depth)) & 1) as 0 | 1

export class ServerMap<Server extends Placed> {
  readonly #lookUp: (key: Uint8Array) => Promise<Server[]>
  readonly #root: Subtree<Server> = {}

  /** @param lookUp - returns all servers that a lookup has heard of, including those that did not answer */
  constructor(lookUp: (key: Uint8Array) => Promise<Server[]>) {
    this.#lookUp = lookUp
  }

  isExplored(place: number): boolean {
    let tree = this.#root
    for (let depth = 0; tree.halves !== undefined; depth++) tree = tree.halves[readBit(place, depth)]
    return tree.servers !== undefined
  }

  /** @param mayReveal - is asked before the key itself is sent in a lookup */
  async findClosest(key: Uint8Array, mayReveal: () => boolean): Promise<Server[]> {
    const place = locate(key)
    const found: Server[] = []
    if (this.isExplored(place) && (await this.#collect(this.#root, 0, place, found))) return pickClosest(found, place)
    return mayReveal() ? this.#explore(key) : []
  }

  /** Adds the zones of a subtree, from the one at `place` outwards. @returns false if one could not be explored */
  async #collect(tree: Subtree<Server>, depth: number, place: number, found: Server[]): Promise<boolean> {
    if (found.length >= CLOSEST) return true
    if ((tree.halves ?? tree.servers ?? tree.wasProbed) === undefined) {
      await this.#explore(makeKeyNear(place, depth))
      tree.wasProbed = true
    }
    if (tree.halves === undefined) {
      found.push(...(tree.servers ?? []))
      return tree.servers !== undefined
    }
    for (const next of [place, place ^ (1 << (31 - depth))])
      if (!(await this.#collect(tree.halves[readBit(next, depth)], depth + 1, next, found))) return false
    return true
  }

  async #explore(key: Uint8Array): Promise<Server[]> {
    const place = locate(key)
    const heard = await this.#lookUp(key)
    const answered = heard.filter(({ hasAnswered }) => hasAnswered)
    if (answered.length === 0) throw new Error('no peer of the DHT has answered')
    // Servers that are gone take up room in the answers, so they too limit how far the lookup has seen.
    const near = pickClosest(heard, place)
    const depth = near.length < CLOSEST ? 0 : Math.clz32(near.at(-1)!.place ^ place) + 1
    const alive = near.filter(({ hasAnswered }) => hasAnswered)
    if (depth === 0 || alive.length >= MIN_ANSWERS) this.#noteZone(place, depth, alive)
    return pickClosest(answered, place)
  }

  /** Where two lookups disagree about a zone, the smaller zone counts, and then the one with more servers. */
  #noteZone(place: number, zoneDepth: number, servers: Server[]): void {
    let [tree, depth] = [this.#root, 0]
    while (depth < Math.min(zoneDepth, MAX_DEPTH) || tree.halves !== undefined)
      tree = (tree.halves ??= [{}, {}])[readBit(place, depth++)]
    const inside = servers.filter((one) => Math.clz32(one.place ^ place) >= depth)
    if (depth >= zoneDepth && inside.length >= (tree.servers?.length ?? 0)) tree.servers = inside
  }
}

function pickClosest<Server extends Placed>(servers: Server[], place: number): Server[] {
  return servers.toSorted((one, other) => ((one.place ^ place) >>> 0) - ((other.place ^ place) >>> 0)).slice(0, CLOSEST)
}

/** A lookup takes a key and not a place, so this searches for a multihash whose place begins with the same bits. */
function makeKeyNear(place: number, bits: number): Uint8Array {
  const key = Buffer.concat([Uint8Array.of(0x12, 32)], 34)
  for (let count = 1; Math.clz32(locate(key) ^ place) < bits; count++) key.writeUInt32BE(count, 2)
  return key
}
