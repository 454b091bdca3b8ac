import { hash } from 'node:crypto'
import type { GossipSub } from '@libp2p/gossipsub'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs, jittered } from '../../../../protocols/shared/backoff.ts'
import { shuffled } from '../../../../protocols/shared/shuffled.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import { MESH, type Audience } from '../../../base/host/audience.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { reachesDhtServer } from './routing.ts'

/** gossipsub wants this many peers for a topic. */
const WANTED_PEERS = 6
const FIRST_PAUSE_MS = 2_000
const LAST_PAUSE_MS = 300_000
const STEP_MS = 20_000
/** Without a subscription, the node looks for the subscribers of this many topics, until this long after a message. */
const MAX_PUBLISHED = 128
const PUBLISHED_MS = 3_600_000

/** Only subscribers forward a topic, so they find each other through the DHT and connect, if need be through a relay. */
export class Rendezvous {
  readonly #node: NodeContext
  readonly #audience: Audience
  readonly #pubsub: GossipSub
  readonly #stopping: AbortSignal
  readonly #searches = new Map<string, { attempt: number; dueAt: number; peers: number }>()
  readonly #publishedAt = new BoundedMap<string, number>(MAX_PUBLISHED)
  #isMeeting = false

  constructor(node: NodeContext, audience: Audience, pubsub: GossipSub, stopping: AbortSignal) {
    this.#audience = audience
    this.#node = node
    this.#pubsub = pubsub
    this.#stopping = stopping
  }

  get hasTopics(): boolean {
    return this.#publishedAt.size > 0 || this.#pubsub.getTopics().length > 0
  }

  hurry(topic: string): void {
    this.#searches.delete(topic)
  }

  notePublished(topic: string): void {
    this.#publishedAt.renew(topic, performance.now())
  }

  /** Runs the searches that are due. It never rejects. */
  async meet(): Promise<void> {
    if (this.#isMeeting) return
    this.#isMeeting = true
    for (const [topic, at] of this.#publishedAt)
      if (performance.now() - at > PUBLISHED_MS) this.#publishedAt.delete(topic)
    const topics = new Set([...this.#pubsub.getTopics(), ...this.#publishedAt.keys()])
    for (const topic of this.#searches.keys()) if (!topics.has(topic)) this.#searches.delete(topic)
    for (const topic of topics) {
      const peers = Math.min(WANTED_PEERS, this.#pubsub.getSubscribers(topic).length)
      const last = this.#searches.get(topic)
      const search = last === undefined || peers < last.peers ? { attempt: 0, dueAt: 0, peers } : { ...last, peers }
      this.#searches.set(topic, search)
      if (performance.now() < search.dueAt || !reachesDhtServer(this.#node)) continue
      // The first search dials in any case, so that groups that have enough peers each still become one.
      await this.#search(topic, search.attempt === 0 || peers < WANTED_PEERS).catch(() => undefined)
      search.dueAt = performance.now() + jittered(backoffMs(search.attempt++, FIRST_PAUSE_MS, LAST_PAUSE_MS))
    }
    this.#isMeeting = false
  }

  async #search(topic: string, wantsPeers: boolean): Promise<void> {
    const { network, membership } = this.#node
    const limitTime = (): AbortSignal => anySignal([this.#stopping, AbortSignal.timeout(STEP_MS)])
    const [own, ...others] = await Promise.all(
      [membership.self.cell, ...this.#audience].map((cell) => keyOf(topic, cell)),
    )
    const provided = this.#audience.includes(MESH[0]!) ? [own!, ...others] : [own!]
    if (this.#pubsub.getTopics().includes(topic) && holds(membership.self.allow, ['content.add']))
      await Promise.allSettled(
        provided.map((key) => network.libp2p.contentRouting.provide(key, { signal: limitTime() })),
      )
    if (!wantsPeers || !holds(membership.self.allow, ['content.read'])) return
    const found = new Set<string>()
    const find = async (key: CID): Promise<void> => {
      for await (const { peerId } of network.findProviders(key, limitTime())) found.add(peerId)
    }
    await Promise.allSettled([own!, ...others].map(find))
    const absent = [...found].filter((peerId) => network.link(peerId) === undefined)
    for (const peerId of shuffled(absent).slice(0, WANTED_PEERS))
      network.connect(peerId, limitTime()).catch(() => undefined)
  }
}

/** Any member can look up a key, so that of a cell has only one byte of the topic's hash, which confirms no guess. */
async function keyOf(topic: string, cell: string): Promise<CID> {
  const name = cell === MESH[0] ? `:${topic}` : `/${cell}:${hash('sha256', topic).slice(0, 2)}`
  return CID.createV1(raw.code, await sha256.digest(Buffer.from(`kairos/pubsub/1${name}`)))
}
