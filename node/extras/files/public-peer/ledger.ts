import { hash } from 'node:crypto'
import { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { Announcement, Published } from '../gateway/index.ts'
import { locate } from './server-map.ts'

/** Kubo keeps a provider record for 48 hours, and the provider's addresses for 24. */
const RENEW_MS = 12 * 3_600_000
const MIN_AGE_MS = 3_600_000
/** A stored entry has the time in six bytes, the number of peers in one, and then a hash of the DHT and our addresses. */
const [PEERS_AT, CONTEXT_AT] = [6, 7]

/** What is known about the provider record of one block. */
export interface Entry {
  /** The multihash, as the public index spells it. */
  readonly key: string
  readonly place: number
  /** This is 0 unless the entry is stored. */
  sentAt: number
  peers: number
  failure: { problem: string; count: number; at: number } | undefined
}

export const toMultihash = (key: string): Uint8Array => Buffer.from(key, 'latin1')

/** Each 64th of the DHT has its own time of day, so neighbours are renewed together whenever they were first sent. */
export function findRenewalTime({ place, sentAt, peers }: Entry, now: number): number {
  if (peers === 0 || sentAt > now + MIN_AGE_MS) return 0
  const offset = ((place >>> 26) * RENEW_MS) / 64
  return Math.ceil((sentAt + MIN_AGE_MS - offset) / RENEW_MS) * RENEW_MS + offset
}

/** Chooses the blocks to announce, and stores when each was sent. A stored entry never causes an announcement. */
export class Ledger {
  readonly #store: Sublevel
  readonly #limit: number
  readonly #entries = new Map<string, Entry>()
  /** The first entry of a pin is its root. */
  #pins = new Map<string, { entries: Entry[]; blocks: number }>()
  #context = Buffer.alloc(0)
  #revision: number | undefined
  roots = new Set<Entry>()
  /** The roots and the inner blocks within the limit. Each new choice is a new set. */
  chosen = new Set<Entry>()

  constructor(store: Sublevel, limit: number) {
    this.#store = store
    this.#limit = limit
  }

  /** @param context - names the DHT and our addresses. What was sent in another context counts as not sent. */
  async load(context: string): Promise<void> {
    this.#context = hash('sha256', context, 'buffer').subarray(0, 8)
    this.markAllUnsent()
    for await (const [key, bytes] of this.#store.entries()) {
      const [entry, value] = [this.#enter(keyOf(key)), Buffer.from(bytes)]
      entry.sentAt = value.readUIntBE(0, PEERS_AT)
      if (value.subarray(CONTEXT_AT).equals(this.#context)) entry.peers = value[PEERS_AT]!
    }
  }

  markAllUnsent(): void {
    for (const entry of this.#entries.values()) Object.assign(entry, { peers: 0, failure: undefined })
  }

  /** Takes all roots, then files and directories, then chunks. Small pins go first, so an archive cannot displace a site. */
  choose(index: ReturnType<Published['index']>): void {
    if (this.#revision === index.revision) return
    this.#revision = index.revision
    const pins = [...index.list()].filter(({ blocks }) => blocks > 0).sort((one, other) => one.blocks - other.blocks)
    this.#pins = new Map()
    for (const { root, blocks } of pins)
      this.#pins.set(root.cid, { entries: [this.#enter(keyOf(CID.parse(root.cid).multihash.bytes))], blocks })
    this.roots = new Set(this.#pins.values().map(({ entries }) => entries[0]!))
    this.chosen = new Set(this.roots)
    for (const kind of ['entry', 'chunk'] as const)
      for (const [cid, { entries }] of this.#pins)
        for (const key of index.listKeys(cid, kind)) {
          if (this.chosen.size >= this.roots.size + this.#limit && !this.chosen.has(this.#entries.get(key)!)) break
          const entry = this.#enter(key)
          this.chosen.add(entry)
          if (entry !== entries[0]) entries.push(entry)
        }
    for (const [key, entry] of this.#entries)
      if (entry.sentAt === 0 && !this.chosen.has(entry)) this.#entries.delete(key)
  }

  describe(cid: string): Announcement {
    const { entries = [], blocks = 0 } = this.#pins.get(cid) ?? {}
    const waiting = entries.reduce((sum, { peers }) => sum + Number(peers === 0), 0)
    return {
      peers: entries[0]?.peers ?? 0,
      problem: entries.find(({ failure }) => failure !== undefined)?.failure?.problem ?? null,
      ...(waiting > 0 && { waiting }),
      ...(blocks > entries.length && { omitted: blocks - entries.length }),
    }
  }

  /** The write is not synced, because its loss only repeats an announcement. */
  async noteSent(sent: readonly [entry: Entry, peers: number][], sentAt: number): Promise<void> {
    const writes = sent.map(([{ key }, peers]) => {
      const value = Buffer.concat([Buffer.alloc(PEERS_AT), Uint8Array.of(peers), this.#context])
      value.writeUIntBE(Math.floor(sentAt), 0, PEERS_AT)
      return { type: 'put' as const, key: toMultihash(key), value }
    })
    if (writes.length > 0) await this.#store.batch(writes, { sync: false })
    for (const [{ key }, peers] of sent) Object.assign(this.#enter(key), { sentAt, peers, failure: undefined })
  }

  /** An entry that is not chosen stays until it is due, because the index takes a while to find all blocks after a start. */
  async prune(now: number): Promise<void> {
    let spare = 0
    const ended = [...this.#entries.values()].filter(
      (entry) => !this.chosen.has(entry) && (findRenewalTime(entry, now) <= now || ++spare > this.#limit),
    )
    for (const { key } of ended) this.#entries.delete(key)
    const writes = ended.map(({ key }) => ({ type: 'del' as const, key: toMultihash(key) }))
    if (writes.length > 0) await this.#store.batch(writes, { sync: false })
  }

  #enter(key: string): Entry {
    if (!this.#entries.has(key))
      this.#entries.set(key, { key, place: locate(toMultihash(key)), sentAt: 0, peers: 0, failure: undefined })
    return this.#entries.get(key)!
  }
}
