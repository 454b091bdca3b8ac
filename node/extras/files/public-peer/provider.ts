import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { decode } from 'multiformats/hashes/digest'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Announcement, Published } from '../gateway/index.ts'
import { ATTEMPT_MS, FIRST_RETRY_MS, LAST_RETRY_MS } from './announcer.ts'
import type { DhtClient, Server } from './dht.ts'
import { findRenewalTime, toMultihash, type Entry, type Ledger } from './ledger.ts'
import { ServerMap } from './server-map.ts'

/** Each eighth of the DHT has a queue, from which one group is sent at a time. */
const QUEUE_BITS = 3
const GROUP = { blocks: 500, servers: 60 }
const SENDS_AT_ONCE = 32
/** Servers come and go, so what lookups have shown is used only for this long. */
const MAP_MS = 600_000

export interface ProviderInit {
  published: Pick<Published, 'index'>
  dht: Pick<DhtClient, 'context' | 'lookUp' | 'provide' | 'isProvider'>
  ledger: Ledger
  now(): number
}

type Group = Map<Entry, { cid: CID; asked: number; taken: number }>
/** The blocks that each server is to get. */
type Shares = Map<string, { server: Server; entries: Entry[] }>

const toCid = ({ key }: Entry): CID => CID.createV1(raw.code, decode(toMultihash(key)))
/** A Helia resets the stream at a hash other than SHA-256, so each hash function gets groups of its own. */
const readHashCode = ({ key }: Entry): number => key.charCodeAt(0)

/** Keeps the provider records of public blocks in the DHT. It asks the index again just before a key leaves the node. */
export class Provider {
  readonly #init: ProviderInit
  readonly #sends = new Semaphore(SENDS_AT_ONCE)
  readonly #workers = new Map<number, Promise<void>>()
  readonly #sending = new Set<Entry>()
  #stopped = new AbortController()
  /** The most urgent entry of a queue is its last. */
  #queues = new Map<number, Entry[]>()
  #plan: { chosen: Set<Entry>; at: number; until: number } | undefined
  #map: { servers: ServerMap<Server>; at: number } | undefined
  #context: string | undefined
  #isConfirmed = false

  constructor(init: ProviderInit) {
    this.#init = init
  }

  describe(cid: string): Announcement {
    this.#init.ledger.choose(this.#init.published.index())
    return this.#init.ledger.describe(cid)
  }

  /** Begins to send what is due. Calls must not overlap. */
  async update(signal: AbortSignal): Promise<void> {
    const { dht, ledger, published } = this.#init
    if (this.#context !== dht.context) await this.#resume(dht.context, signal)
    signal.throwIfAborted()
    ledger.choose(published.index())
    const now = this.#init.now()
    if (Math.abs(now - (this.#map?.at ?? now)) > MAP_MS) this.#map = undefined
    if (this.#plan?.chosen === ledger.chosen && now >= this.#plan.at && now < this.#plan.until) return
    this.#fillQueues(now)
    for (const queue of this.#queues.keys()) if (!this.#workers.has(queue)) this.#workers.set(queue, this.#work(queue))
    await ledger.prune(now)
  }

  async stop(): Promise<void> {
    this.#queues.clear()
    this.#stopped.abort()
    await Promise.all(this.#workers.values())
  }

  /** Continues from the stored ledger, unless a sample shows that the DHT has lost its records. */
  async #resume(context: string, signal: AbortSignal): Promise<void> {
    const { dht, ledger, published, now } = this.#init
    await this.stop()
    this.#stopped = new AbortController()
    this.#context = this.#plan = undefined
    await ledger.load(context)
    ledger.choose(published.index())
    const sample = ledger.chosen.values().find((entry) => findRenewalTime(entry, now()) > now())
    this.#isConfirmed = sample !== undefined && (await dht.isProvider(toCid(sample), this.#limitTime(signal)))
    if (sample !== undefined && !this.#isConfirmed) ledger.markAllUnsent()
    this.#context = context
  }

  #fillQueues(now: number): void {
    const { chosen, roots } = this.#init.ledger
    const due: Entry[] = []
    this.#plan = { chosen, at: now, until: now + LAST_RETRY_MS }
    for (const entry of chosen) {
      const { failure } = entry
      const dueAt =
        failure !== undefined && failure.at <= now
          ? failure.at + backoffMs(failure.count - 1, FIRST_RETRY_MS, LAST_RETRY_MS)
          : findRenewalTime(entry, now)
      if (dueAt > now) this.#plan.until = Math.min(this.#plan.until, dueAt)
      else if (!this.#sending.has(entry)) due.push(entry)
    }
    const rank = (entry: Entry): number => (roots.has(entry) ? 256 : 0) + readHashCode(entry)
    due.sort((one, other) => rank(one) - rank(other) || one.place - other.place)
    this.#queues = Map.groupBy(due, ({ place }) => place >>> (32 - QUEUE_BITS))
  }

  async #work(queue: number): Promise<void> {
    do {
      const group: Group = new Map()
      try {
        await this.#send(group, await this.#gather(queue, group))
      } catch (error) {
        // The rest of the queue would fail in the same way, at the cost of a lookup for each block.
        this.#noteFailure([...group.keys(), ...(this.#queues.get(queue)?.splice(0) ?? [])], messageOf(error))
      }
      for (const entry of group.keys()) this.#sending.delete(entry)
    } while (this.#queues.get(queue)?.length)
    this.#workers.delete(queue)
  }

  /** Moves neighbours from the queue to the group. */
  async #gather(queue: number, group: Group): Promise<Shares> {
    const { dht, published, now } = this.#init
    const { servers } = (this.#map ??= {
      servers: new ServerMap((key) => dht.lookUp(key, this.#limitTime())),
      at: now(),
    })
    const shares: Shares = new Map()
    while (group.size < GROUP.blocks && shares.size < GROUP.servers) {
      const [[first], entry] = [group.keys(), this.#queues.get(queue)?.at(-1)]
      if (entry === undefined) break
      if (first !== undefined && (!servers.isExplored(entry.place) || readHashCode(entry) !== readHashCode(first)))
        break
      this.#sending.add(this.#queues.get(queue)!.pop()!)
      const block = { cid: toCid(entry), asked: 0, taken: 0 }
      group.set(entry, block)
      for (const server of await servers.findClosest(block.cid.multihash.bytes, () =>
        published.index().has(block.cid),
      )) {
        shares.getOrInsert(server.name, { server, entries: [] }).entries.push(entry)
        block.asked++
      }
    }
    return shares
  }

  async #send(group: Group, shares: Shares): Promise<void> {
    const { dht, ledger, published, now } = this.#init
    await Promise.allSettled(
      shares.values().map(async ({ server, entries }) => {
        let blocks = entries.map((entry) => group.get(entry)!)
        const listPublic = (): CID[] => {
          const index = published.index()
          blocks = blocks.filter(({ cid }) => index.has(cid))
          return blocks.map(({ cid }) => cid)
        }
        await this.#sends.run(() => dht.provide(server, listPublic, this.#stopped.signal), this.#stopped.signal)
        for (const block of blocks) block.taken++
      }),
    )
    this.#stopped.signal.throwIfAborted()
    const index = published.index()
    const {
      sent = [],
      failed = [],
      withdrawn,
    } = Object.groupBy(group, ([, { cid, asked, taken }]) =>
      !index.has(cid) ? 'withdrawn' : taken > 0 && 2 * taken >= asked ? 'sent' : 'failed',
    )
    // A server may drop a record in silence, so the first one in each context is looked up again.
    if (!this.#isConfirmed && sent.length > 0) {
      if (!(await dht.isProvider(sent[0]![1].cid, this.#limitTime())))
        throw new Error('the DHT does not return the provider record that it was sent')
      this.#isConfirmed = true
    }
    await ledger.noteSent(
      sent.map(([entry, { taken }]) => [entry, taken]),
      now(),
    )
    // A block that has become public again in the meantime is in no queue.
    if (withdrawn !== undefined) this.#plan = undefined
    if (failed.length > 0)
      this.#noteFailure(
        failed.map(([entry]) => entry),
        'too few peers of the DHT accepted the record',
      )
  }

  #noteFailure(entries: Entry[], problem: string): void {
    const at = this.#init.now()
    for (const entry of entries) entry.failure = { problem, count: (entry.failure?.count ?? 0) + 1, at }
    this.#plan = this.#map = undefined
  }

  #limitTime(signal = this.#stopped.signal): AbortSignal {
    return anySignal([signal, AbortSignal.timeout(ATTEMPT_MS)])
  }
}
