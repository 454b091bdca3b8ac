// A signal stays in its cell until it is shared. Each audience gets a message of its own, with all that it may hear.
import { includesCell, MESH, type Audience, type Shared } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { knownCells, pickOtherFullNode } from '../../mesh/membership/index.ts'
import type { AuthorLookup } from '../../mesh/network/index.ts'
import { askAudiences, sharesOfKind } from '../../mesh/shares/index.ts'

/** A list is sent a few more times after its last entry has gone, because gossip may lose that news. */
const FAREWELLS = 3
/** A light node that shares nothing asks its cell this often. One that shares something asks before each message. */
const ASK_EVERY_MS = 10_000
const ASK_MS = 2000

const WHOLE_MESH = MESH[0]!

export function listShared({ cellState, coherence }: NodeContext): Shared[] {
  const feeds =
    coherence.feed === undefined ? [] : [{ kind: 'phases', name: coherence.feed.name, audience: MESH, end: null }]
  return [...feeds, ...sharesOfKind(cellState!.tree, 'signal')]
}

export interface Topics {
  mesh: string
  ofCell(cell: string): string
}

export interface Round<Entry> {
  entries: readonly Entry[]
  /** What the mesh may hear of an entry that is not shared. */
  publicPartOf?(entry: Entry): Entry | undefined
  /** The mesh gets a message even if it lists nothing. */
  isForMesh?: boolean
  encode(entries: Entry[], isForMesh: boolean): Uint8Array
}

/** Sends a node's list of signals, or of oscillators, to its audiences. */
export class ListSender<Entry extends { name: string }> {
  readonly #node: NodeContext
  readonly #topics: Topics
  readonly #authors: Pick<AuthorLookup, 'ask'>
  /** The messages that each topic still gets if it has nothing more to hear. */
  readonly #farewells = new Map<string, number>()
  #isSharing = false
  #askedAt = -Infinity

  constructor(node: NodeContext, topics: Topics, authors: Pick<AuthorLookup, 'ask'>) {
    this.#node = node
    this.#topics = topics
    this.#authors = authors
  }

  get isIdle(): boolean {
    return this.#farewells.size === 0
  }

  async send({ entries, publicPartOf, isForMesh = false, encode }: Round<Entry>): Promise<void> {
    const { network, membership } = this.#node
    const { cell: own, role } = membership.self
    const isSite = network.isLarge && role === 'light'
    const tell = async (cell: string, list: Entry[], hasNews: boolean): Promise<void> => {
      const left = hasNews ? FAREWELLS : (this.#farewells.get(cell) ?? 0) - 1
      if (left > 0) this.#farewells.set(cell, left)
      else this.#farewells.delete(cell)
      if (left < 0) return
      const topic = cell === WHOLE_MESH ? this.#topics.mesh : this.#topics.ofCell(cell)
      if (cell !== WHOLE_MESH && !isSite) this.#reach(cell, topic)
      await network.publish(topic, encode(list, cell === WHOLE_MESH))
    }
    await tell(
      own,
      [...entries],
      entries.some((entry) => isSite || publicPartOf?.(entry) !== entry),
    )
    // The sites of a large mesh talk only to their cell.
    if (isSite) return this.#farewells.keys().forEach((cell) => cell === own || this.#farewells.delete(cell))
    const audiences = await this.#audiencesOf(
      entries.filter((entry) => publicPartOf?.(entry) !== entry).map(({ name }) => name),
    )
    const named = new Set([...audiences.values()].flat())
    for (const cell of new Set([...named, ...this.#farewells.keys(), WHOLE_MESH])) {
      if (cell === own) continue
      const list = entries.flatMap((entry) =>
        includesCell(audiences.get(entry.name) ?? [], cell) ? entry : (publicPartOf?.(entry) ?? []),
      )
      await tell(cell, list, cell === WHOLE_MESH ? isForMesh || list.length > 0 : named.has(cell))
    }
  }

  /** Only a cell's own nodes forward its topic, so one of them must be a neighbour. */
  #reach(cell: string, topic: string): void {
    const isReached = this.#node.network.pubsub.getSubscribers(topic).length > 0
    const peerId = isReached ? undefined : pickOtherFullNode(this.#node, cell)
    if (peerId !== undefined) this.#authors.ask(peerId)
  }

  /** A light node acts only on an answer that is newer than its entries. A silent cell delays only one message. */
  async #audiencesOf(names: string[]): Promise<Map<string, Audience>> {
    const node = this.#node
    const ask = async (): Promise<Map<string, Audience>> => {
      this.#askedAt = performance.now()
      const audiences = await askAudiences(node, 'signal', names, AbortSignal.timeout(ASK_MS)).catch(() => [])
      this.#isSharing = audiences.some(({ length }) => length > 0)
      return new Map(audiences.map((audience, at) => [names[at]!, audience]))
    }
    if (names.length === 0) return new Map()
    if (node.cellState !== undefined || this.#isSharing) return ask()
    if (performance.now() - this.#askedAt >= ASK_EVERY_MS && knownCells(node).length > 1) void ask()
    return new Map()
  }
}
