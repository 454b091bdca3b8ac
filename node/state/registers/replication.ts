import { setTimeout as delay } from 'node:timers/promises'
import type { PeerId } from '@libp2p/interface'
import { gossipCodec, MAX_ASKED, type SpaceDefinition } from '../../../protocols/registers/index.ts'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { rest } from '../../../protocols/shared/pause.ts'
import { shuffled } from '../../../protocols/shared/shuffled.ts'
import { TokenBuckets } from '../../../protocols/shared/token-bucket.ts'
import { ACCEPT, ignore, reject, type Verdict } from '../../../protocols/shared/verdict.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { streamNode } from '../../mesh/calls/index.ts'
import { createAuthorLookup, type AuthorLookup, type GossipMessage, type TopicSpec } from '../../mesh/network/index.ts'
import { holds, missingEntries, spacesOf, type Ask } from './compare.ts'
import { decodeEntry, peerOfWriter, toHex, type Entry } from './entry.ts'
import { registersTopic } from './feature.ts'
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

/** Keeps this node's replicas equal to those of its neighbours (protocols/registers/spec.md). */
export class Replication {
  readonly intake: Intake
  readonly #node: NodeContext
  readonly #spaces: Spaces
  readonly #topic: string
  readonly #lookup: AuthorLookup
  readonly #budgets = new TokenBuckets(10_000)
  readonly #stopped = new AbortController()
  readonly #pulls = new Map<string, { isDue: boolean; done: Promise<void> }>()
  readonly #work = new Set<Promise<void>>()
  #outbox: Uint8Array[] = []
  #hasMore = false
  #isSending = false
  #isMeeting = false

  constructor(node: NodeContext, spaces: Spaces) {
    this.#node = node
    this.#spaces = spaces
    this.#topic = registersTopic(node.membership.meshId)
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

  get gossip(): TopicSpec {
    return {
      topic: this.#topic,
      budget: { ratePerSecond: 40, burst: 200 },
      validate: (message) => this.#validate(message),
      deliver: (message) => void this.#background(message.author, this.#receive(message)),
    }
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
    if (this.#spaces.all().length > 0 || this.#spaces.hasRemovals) network.pubsub.subscribe(this.#topic)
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
    const pulls = shuffled(this.neighbours())
      .slice(0, count)
      .map((peer) => this.#pull(peer))
    await Promise.race([Promise.all(pulls), delay(CATCH_UP_MS, undefined, { ref: false })])
  }

  /** Sends an entry of this node. Without an entry, or over the budget, it asks the neighbours to pull instead. */
  announce(entry?: Entry): void {
    const { signal } = this.#stopped
    if (signal.aborted) return
    this.#node.network.pubsub.subscribe(this.#topic)
    const bytes = this.#outbox.reduce((sum, { length }) => sum + length, entry?.bytes.length ?? 0)
    const fits = entry !== undefined && bytes <= FRAME_BYTES && this.#outbox.length < MAX_ASKED
    if (fits && this.#budgets.take('', SENT_BYTES, performance.now(), entry.bytes.length))
      this.#outbox.push(entry.bytes)
    else this.#hasMore = true
    if (!this.#isSending) void this.#background(undefined, this.#send(signal))
  }

  async #send(signal: AbortSignal): Promise<void> {
    this.#isSending = true
    try {
      while (this.#outbox.length > 0 || this.#hasMore) {
        const frame = gossipCodec.encode({ entries: this.#outbox, hasMore: this.#hasMore })
        this.#outbox = []
        this.#hasMore = false
        await this.#node.network.publish(this.#topic, frame)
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
      if (space !== undefined) await this.intake.take(space, group)
      isBehind ||= space === undefined || space.replica.waitingCount > waiting
    }
    if (isBehind || (hasMore && isNeighbour)) void this.#pull(isNeighbour ? author : carrier)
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
    const from = this.#node.membership.member(peer)?.cell
    if (from === undefined) return
    const { signal } = this.#stopped
    const ask: Ask = (route, params) => streamNode(this.#node, peer, route, params as never, { signal }) as never
    const known = this.#spaces.all().length
    let kept = 0
    try {
      const [answers, removed] = await Promise.all([spacesOf(ask), this.#pullRemovals(peer, ask)])
      kept += removed
      for (const answer of answers) {
        const space = await this.#spaceFor(answer.definition, from, ask)
        if (space === undefined || space.replica.tree.digest('') === toHex(answer.digest)) continue
        for await (const entries of missingEntries(space, ask))
          kept += await this.intake.take(space, entries, peer.toString())
      }
    } finally {
      if (kept > 0 || this.#spaces.all().length > known) this.announce()
    }
  }

  /** @returns the number of removals that were new */
  async #pullRemovals(peer: PeerId, ask: Ask): Promise<number> {
    const peerId = peer.toString()
    let kept = 0
    for await (const entries of missingEntries(this.#spaces.removals, ask))
      kept += await this.intake.takeRemovals(entries, peerId, (by, definition) => mayRemove(this.#node, by, definition))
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
  #background(peer: PeerId | undefined, work: Promise<void>): Promise<void> {
    const done: Promise<void> = work
      .catch((error: unknown) => {
        if (peer !== undefined && codeOf(error).startsWith('E_FRAME_')) this.#node.judge(peer, reject(codeOf(error)))
        this.#node.log.forComponent('kairos:registers').debug('replication failed', { reason: messageOf(error) })
      })
      .finally(() => this.#work.delete(done))
    this.#work.add(done)
    return done
  }
}

function unlessFull(error: unknown): undefined {
  if (codeOf(error) !== 'E_SPACE_FULL') throw error
  return undefined
}
