import { setTimeout as delay } from 'node:timers/promises'
import type { PeerId } from '@libp2p/interface'
import { gossipCodec, MAX_ASKED, type SpaceDefinition } from '../../../../protocols/registers/index.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { shuffled } from '../../../../protocols/shared/shuffled.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../../../../protocols/shared/verdict.ts'
import { MESH } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { streamNode } from '../../../mesh/calls/index.ts'
import { pickOtherFullNode } from '../../../mesh/membership/index.ts'
import {
  createAuthorLookup,
  type AuthorLookup,
  type GossipMessage,
  type TopicSpec,
} from '../../../mesh/network/index.ts'
import { readersOf, sharedWith, type Identified } from './audience.ts'
import { holds, missingEntries, missingRemovals, spacesOf, type Ask } from './compare.ts'
import { decodeEntry, peerOfWriter, toHex, type Entry } from './entry.ts'
import { cellRegistersTopic, registersTopic } from './feature.ts'
import { Intake } from './intake.ts'
import { mayRemove, REMOVALS_ID } from './removals.ts'
import type { Space, Spaces } from './spaces.ts'

const PEERS_PER_ROUND = 3
/** The pause between two frames of gossip, and between two pulls from one peer. */
const PAUSE_MS = 50
const FRAME_BYTES = 100_000
const SENT_BYTES = { ratePerSecond: 262_144, burst: 524_288 }
const RECEIVED_BYTES = { ratePerSecond: 327_680, burst: 1_048_576 }
/** A request waits this long for the neighbours before it is answered from this node's copy. */
const CATCH_UP_MS = 2000
/** A site gives its full nodes this long to store an entry that it has heard at the same time. */
const MEET_MS = 1000
/** A node that goes looks this often, and this far apart, whether its entries have arrived. */
const [HAND_IN_ROUNDS, HAND_IN_MS] = [30, 500]

/** Keeps this node's replicas equal to those of its neighbours (protocols/registers/spec.md). */
export class Replication {
  readonly intake: Intake
  readonly #node: NodeContext
  readonly #spaces: Spaces
  /** Every replica subscribes to the topic of the mesh, and to that of its cell. */
  readonly #topic: string
  readonly #topics: readonly string[]
  readonly #lookup: AuthorLookup
  readonly #budgets = new TokenBuckets(10_000)
  readonly #stopped = new AbortController()
  readonly #pulls = new Map<string, { isDue: boolean; done: Promise<void> }>()
  readonly #work = new Set<Promise<void>>()
  /** The next frame of each topic. */
  readonly #outbox = new Map<string, { entries: Uint8Array[]; hasMore: boolean }>()
  /** The writing cells that last listed a space which this cell only reads. */
  readonly #listers = new WeakMap<Space, Set<string>>()
  #isSending = false
  #isMeeting = false

  constructor(node: NodeContext, spaces: Spaces) {
    this.#node = node
    this.#spaces = spaces
    this.#topic = registersTopic(node.membership.meshId)
    this.#topics = [this.#topic, cellRegistersTopic(node.membership.meshId, node.membership.self.cell)]
    this.#lookup = createAuthorLookup((peerId, signal) => node.network.connect(peerId, signal))
    this.intake = new Intake(spaces, node.membership, (peerId) => this.#meet(peerId), this.#isTrusted)
  }

  get #isSite(): boolean {
    return this.#node.network.isLarge && this.#node.membership.self.role === 'light'
  }

  readonly #isTrusted = (peerId: string): boolean => {
    const { membership } = this.#node
    const member = membership.member(peerId)
    return this.#isSite && member?.role === 'full' && member.cell === membership.self.cell
  }

  /** Thousands of sites must not dial one new writer, so a site pulls the writer's entries from its cell's full nodes. */
  #meet(writer: string): void {
    if (!this.#isSite) return this.#lookup.ask(writer)
    if (this.#isMeeting) return
    this.#isMeeting = true
    void rest(MEET_MS, this.#stopped.signal).then(() => {
      this.#isMeeting = false
      for (const peer of this.neighbours()) if (this.#isTrusted(peer.toString())) void this.#pull(peer)
    })
  }

  get gossip(): TopicSpec[] {
    return this.#topics.map((topic) => ({
      topic,
      budget: { ratePerSecond: 40, burst: 200 },
      validate: (message) => this.#validate(message),
      deliver: (message) => void this.#background(message.author, this.#receive(message)),
    }))
  }

  start(): void {
    const { network } = this.#node
    network.pubsub.addEventListener(
      'subscription-change',
      ({ detail: { peerId, subscriptions } }) => {
        if (subscriptions.some(({ topic, subscribe }) => subscribe && topic === this.#topic)) void this.#pull(peerId)
      },
      { signal: this.#stopped.signal },
    )
    if (this.#spaces.all().length > 0 || this.#spaces.hasRemovals) this.#subscribe()
  }

  #subscribe(): void {
    for (const topic of this.#topics) this.#node.network.pubsub.subscribe(topic)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#lookup.stop()
    await Promise.all(this.#work)
  }

  neighbours(): PeerId[] {
    return this.#node.network.pubsub.getSubscribers(this.#topic)
  }

  /** Pulls from a few neighbours. It never fails, and a slow neighbour does not hold it up for long. */
  async compare(count = PEERS_PER_ROUND): Promise<void> {
    const { membership } = this.#node
    const cells = new Set([
      membership.self.cell,
      ...this.#spaces.all().flatMap((space) => readersOf(this.#node, space)),
    ])
    const cellOf = (peer: PeerId): string => membership.member(peer)?.cell ?? ''
    const neighbours = shuffled(this.neighbours())
    const { near = [], far = [] } = Object.groupBy(neighbours, (peer) => (cells.has(cellOf(peer)) ? 'near' : 'far'))
    // No third cell passes a space on, so the cells of a space must be neighbours.
    for (const cell of this.#isSite ? [] : cells.difference(new Set(near.map(cellOf)))) {
      const peerId = pickOtherFullNode(this.#node, cell)
      if (peerId !== undefined) this.#lookup.ask(peerId)
    }
    // Any other cell may have begun to share a space.
    const chosen = [...near.slice(0, count), ...far.slice(0, Math.max(1, count - near.length))]
    await unlessSlow(chosen.map((peer) => this.#pull(peer)))
  }

  /** @see Registers.handIn */
  async handIn(signal: AbortSignal): Promise<number> {
    const { cell } = this.#node.membership.self
    const fellow = pickOtherFullNode(this.#node, cell)
    let open = this.#spaces.all().filter(({ writers }) => writers.includes(cell))
    for (let round = 0; fellow !== undefined && open.length > 0 && round < HAND_IN_ROUNDS; round++) {
      if (round > 0) await delay(HAND_IN_MS, undefined, { signal })
      const peer = memberId(fellow)
      // The digests are equal only if this node has the other's entries too.
      await this.#pull(peer)
      const theirs = (await spacesOf(this.#askerOf(peer))).map(
        ({ definition, digest }) => `${definition.name} ${toHex(digest)}`,
      )
      open = open.filter(({ name, replica }) => !theirs.includes(`${name} ${replica.tree.digest('')}`))
      for (const space of open) this.announce(space)
    }
    return open.length
  }

  /** Learns whether the other writers have removed a space that is about to be created, so that it gets their generation. */
  async askRemovals(definition: SpaceDefinition): Promise<void> {
    const { membership } = this.#node
    const others = definition.writers.filter((cell) => cell !== membership.self.cell)
    const peers = this.neighbours().filter((peer) => others.includes(membership.member(peer)?.cell ?? ''))
    await unlessSlow(peers.map((peer) => this.#background(peer, this.#pullRemovals(peer, [definition]))))
  }

  /** Sends an entry of this node to the readers of its space. Without an entry, or over the budget, it asks them to pull instead. */
  announce(space: Identified, entry?: Entry): void {
    const readers = readersOf(this.#node, space)
    const { cell } = this.#node.membership.self
    this.#tell(readers.includes(MESH[0]!) ? readers : [...new Set([cell, ...readers])], entry)
  }

  #tell(cells: readonly string[], entry?: Entry): void {
    const { signal } = this.#stopped
    if (signal.aborted) return
    this.#subscribe()
    const isInBudget = entry !== undefined && this.#budgets.take('', SENT_BYTES, performance.now(), entry.bytes.length)
    for (const cell of cells) {
      const topic = cell === MESH[0] ? this.#topic : cellRegistersTopic(this.#node.membership.meshId, cell)
      const frame = this.#outbox.getOrInsert(topic, { entries: [], hasMore: false })
      const bytes = frame.entries.reduce((sum, { length }) => sum + length, entry?.bytes.length ?? 0)
      if (isInBudget && bytes <= FRAME_BYTES && frame.entries.length < MAX_ASKED) frame.entries.push(entry.bytes)
      else frame.hasMore = true
    }
    if (!this.#isSending) void this.#background(undefined, this.#send(signal))
  }

  async #send(signal: AbortSignal): Promise<void> {
    this.#isSending = true
    try {
      while (this.#outbox.size > 0) {
        const frames = [...this.#outbox]
        this.#outbox.clear()
        for (const [topic, frame] of frames) await this.#node.network.publish(topic, gossipCodec.encode(frame))
        await delay(PAUSE_MS, undefined, { signal })
      }
    } finally {
      this.#isSending = false
    }
  }

  #validate({ data, author }: GossipMessage): Verdict {
    const peerId = author.toString()
    if (!this.#budgets.take(peerId, RECEIVED_BYTES, performance.now(), data.length)) return ignore('E_GOSSIP_BUDGET')
    try {
      const entries = gossipCodec.decode(data).entries.map(decodeEntry)
      return entries.every(({ writer }) => peerOfWriter(writer) === peerId) ? ACCEPT : reject('E_FRAME_SCHEMA')
    } catch (error) {
      return reject(codeOf(error))
    }
  }

  async #receive({ data, author, carrier }: GossipMessage): Promise<void> {
    const { entries, hasMore } = gossipCodec.decode(data)
    const isNeighbour = this.neighbours().some((peer) => peer.equals(author))
    let isBehind = false
    for (const [id, group] of Map.groupBy(entries.map(decodeEntry), (entry) => entry.space)) {
      const space = id === REMOVALS_ID ? undefined : this.#spaces.byId(id)
      const waiting = space?.replica.waitingCount ?? 0
      if (space !== undefined && (await this.intake.take(space, group)) > 0) this.#passOn(space, author)
      isBehind ||= space === undefined || space.replica.waitingCount > waiting
    }
    if (isBehind || (hasMore && isNeighbour)) void this.#pull(isNeighbour ? author : carrier)
    // The carrier may only be a reader, which gives nothing to another cell.
    if (isBehind && !isNeighbour && !this.#isSite) this.#lookup.ask(`${author}`)
  }

  /** Only the full nodes of this cell know with whom it has shared a space, so they tell those of other nodes' writes. */
  #passOn(space: Space, author: PeerId): void {
    const { membership } = this.#node
    const [cells, writer] = [sharedWith(this.#node, space), membership.member(author)]
    if (cells.length > 0 && (writer?.role !== 'full' || writer.cell !== membership.self.cell)) this.#tell(cells)
  }

  /** One pull runs for each peer. A call during a pull causes one more, because the peer may have changed meanwhile. */
  #pull(peer: PeerId): Promise<void> {
    const { signal } = this.#stopped
    const running = this.#pulls.get(peer.toString())
    if (running !== undefined) running.isDue = true
    if (running !== undefined || signal.aborted) return running?.done ?? Promise.resolve()
    const pull = { isDue: false, done: this.#background(peer, this.#pullOnce(peer)) }
    this.#pulls.set(peer.toString(), pull)
    void pull.done.then(async () => {
      await delay(PAUSE_MS, undefined, { ref: false })
      this.#pulls.delete(peer.toString())
      if (pull.isDue) void this.#pull(peer)
    })
    return pull.done
  }

  async #pullOnce(peer: PeerId): Promise<void> {
    const { membership } = this.#node
    const { cell: from, role } = membership.member(peer) ?? {}
    if (from === undefined) return
    const [ask, before] = [this.#askerOf(peer), this.#spaces.all()]
    const changed = new Set<Space>()
    let removed = 0
    try {
      const answers = await spacesOf(ask)
      // Another cell learns the name of no space that it neither writes nor lists.
      const common = [
        ...answers.map(({ definition }) => definition),
        ...before.filter(({ writers }) => writers.includes(from)),
      ]
      removed = await this.#pullRemovals(peer, from === membership.self.cell ? undefined : common)
      const listed = new Set<Space>()
      for (const answer of answers) {
        const space = await this.#spaceFor(answer.definition, from, ask)
        if (space === undefined) continue
        listed.add(space)
        if (!before.includes(space)) changed.add(space)
        if (space.replica.tree.digest('') === toHex(answer.digest)) continue
        for await (const entries of missingEntries(space, ask))
          if ((await this.intake.take(space, entries, peer.toString())) > 0) changed.add(space)
      }
      if (role === 'full' && from !== membership.self.cell) this.#noteListed(from, listed)
    } finally {
      for (const space of before) if (space.removed.signal.aborted) changed.add(space)
      for (const space of changed) this.announce(space)
      if (removed > 0) this.#tell([membership.self.cell])
    }
  }

  #noteListed(cell: string, listed: ReadonlySet<Space>): void {
    for (const space of this.#spaces.all()) {
      if (!space.writers.includes(cell) || space.writers.includes(this.#node.membership.self.cell)) continue
      const listers = this.#listers.getOrInsert(space, new Set())
      listers[listed.has(space) ? 'add' : 'delete'](cell)
    }
  }

  /** Whether this node only reads a space, and the writers that it has asked no longer share it. */
  isWithheld(space: Space): boolean {
    return this.#listers.get(space)?.size === 0
  }

  #askerOf(peer: PeerId): Ask {
    const { signal } = this.#stopped
    return (route, params) => streamNode(this.#node, peer, route, params as never, { signal }) as never
  }

  /** @param only - the spaces to ask a peer of another cell about. @returns the number of removals that were new */
  async #pullRemovals(peer: PeerId, only: readonly SpaceDefinition[] | undefined): Promise<number> {
    const [spaces, ask] = [this.#spaces, this.#askerOf(peer)]
    let kept = 0
    for await (const entries of only ? missingRemovals(spaces, only, ask) : missingEntries(spaces.removals, ask))
      kept += await this.intake.takeRemovals(entries, `${peer}`, (by, definition) =>
        mayRemove(this.#node, by, definition),
      )
    return kept
  }

  /** A definition does not tell the generation, so the peer may hold a space that was removed. */
  async #spaceFor(definition: SpaceDefinition, from: string, ask: Ask): Promise<Space | undefined> {
    const { id } = this.#spaces.current(definition)
    const known = this.#spaces.byId(id)
    if (known !== undefined || !(await holds(id, ask))) return known
    return this.#spaces.define(definition, from, id).catch(unlessFull)
  }

  /** A failure needs no retry here, because the next comparison repairs it. */
  #background(peer: PeerId | undefined, work: Promise<unknown>): Promise<void> {
    const done: Promise<void> = work
      .then(() => undefined)
      .catch((error: unknown) => {
        if (peer !== undefined && codeOf(error).startsWith('E_FRAME_')) this.#node.judge(peer, reject(codeOf(error)))
        this.#node.log.forComponent('kairos:registers').debug('replication failed', { reason: messageOf(error) })
      })
      .finally(() => this.#work.delete(done))
    this.#work.add(done)
    return done
  }
}

async function unlessSlow(work: Promise<void>[]): Promise<void> {
  await Promise.race([Promise.all(work), delay(CATCH_UP_MS, undefined, { ref: false })])
}

function unlessFull(error: unknown): undefined {
  if (codeOf(error) !== 'E_SPACE_FULL') throw error
  return undefined
}
