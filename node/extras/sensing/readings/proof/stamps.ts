/**
 * A stamp is what the cells had attested about a signal on one day, with the epoch that proves it. A proof of old readings
 * uses the first stamp that covers them, so its time is close to theirs.
 */
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { Sublevel } from '../../../../base/storage/sublevel.ts'
import type { Root } from '../format/root.ts'
import { indexCodec, provedBlockOf, type BranchEntry, type Entry } from '../format/tree.ts'
import type { ReadingsStore, SiteRecord } from '../types.ts'
import { untilAttested } from './attested.ts'
import { decodeProof, encodeFrame, MAX_PROVED_SITES, type Frame } from './file.ts'

type Seal = (record: Pick<Root, 'signal' | 'site'>, signal: AbortSignal) => Promise<void>

const DAY_MS = 86_400_000
const padded = (number: number): string => String(number).padStart(16, '0')

/** The key of a stamp is `SIGNAL/DAY/END`, where END is the time at which its last readings expire. */
export class Stamps {
  readonly #node: NodeContext
  readonly #store: ReadingsStore
  readonly #kept: Sublevel
  readonly #seal: Seal

  constructor(node: NodeContext, store: ReadingsStore, seal: Seal) {
    this.#seal = seal
    this.#node = node
    this.#store = store
    this.#kept = node.store('readings-stamps')
  }

  /** Stamps each signal of this node's cell, once on each day on which it has changed, and deletes expired stamps. */
  async renew(signal: AbortSignal): Promise<void> {
    const { clock, membership } = this.#node
    const { sites, silentCells } = await this.#store.records(undefined, signal)
    for (const key of silentCells.includes(membership.self.cell) ? [] : await this.#keys('')) {
      const [name, , endMs] = key.split('/')
      // Its readings may have been given a longer time since.
      const longerS = Math.max(
        0,
        ...sites.map(({ root, amendments }) => (root.signal === name && amendments?.keepS) || 0),
      )
      if (Number(endMs) + 1000 * longerS < clock.earliest()) await this.#kept.del(key)
    }
    const filled = sites.filter(({ root }) => endOf([root]) > clock.now())
    for (const [name, records] of Map.groupBy(filled, ({ root }) => root.signal))
      if (records.some(({ root }) => root.cell === membership.self.cell))
        await this.#stamp(name, records.slice(0, MAX_PROVED_SITES), signal)
  }

  /**
   * Returns the result for the oldest stamp that has one. Later stamps cover more, so a search by halves finds it.
   *
   * @param sinceMs - no earlier stamp can have a result
   */
  async first<T>(name: string, sinceMs: number, use: (stamp: Frame) => Promise<T | undefined>): Promise<T | undefined> {
    const keys = (await this.#keys(`${name}/`)).filter((key) => dayOf(key) >= Math.floor(sinceMs / DAY_MS))
    let [low, high, found] = [0, keys.length, undefined as T | undefined]
    for (let tries = 0; low < high; tries++) {
      // It is nearly always one of the first.
      const at = tries < 3 ? low : (low + high) >> 1
      const stamp = await this.#read(keys[at]!)
      const result = stamp && (await use(stamp))
      if (result === undefined) low = at + 1
      else [high, found] = [at, result]
    }
    return found
  }

  async #stamp(name: string, records: readonly SiteRecord[], signal: AbortSignal): Promise<void> {
    const day = Math.floor(this.#node.clock.now() / DAY_MS)
    const lastKey = (await this.#keys(`${name}/`)).findLast((key) => dayOf(key) <= day)
    const last = lastKey === undefined ? undefined : await this.#read(lastKey)
    const today = last !== undefined && dayOf(lastKey!) === day ? last.sites.length : 0
    const isStamped = ({ cid, amendments }: SiteRecord) =>
      last?.blocks.has(cid) && last.blocks.has(amendments?.cid ?? cid)
    if (today >= records.length || records.every(isStamped)) return
    const isMerging = ({ v, cell }: Root): boolean => v > 1 && cell === this.#node.membership.self.cell
    for (const { root } of records) if (isMerging(root)) await this.#seal(root, signal)
    const { epoch, sites, blocks } = await untilAttested({ node: this.#node, store: this.#store, signal }, records)
    // The epoch may attest a segment that was handed in after the seal.
    for (const { root } of sites) if (isMerging(root)) await this.#seal(root, signal)
    const filled = sites.filter(({ root }) => root.entries.length > 0)
    if (filled.length <= today) return
    const known = new Set(last === undefined || today > 0 ? [] : monthsIn(last))
    for (const { root, amendments } of filled)
      for (const { entries } of [root, amendments ?? []].flat())
        await this.#copy({ ...root, entries }, known, blocks, signal)
    const value = encodeFrame({ signal: name, fromUs: 0, toUs: 0, epoch, sites: filled, blocks }, 0)
    const key = `${name}/${padded(day)}/${padded(endOf(filled.map(({ root }) => root)))}`
    await this.#kept.batch([
      ...(today > 0 ? [{ type: 'del' as const, key: lastKey! }] : []),
      { type: 'put', key, value },
    ])
  }

  /** Later readings replace the blocks of their year and month, so the stamp has its own copy of those that are new. */
  async #copy({ cell, entries, v }: Root, known: Set<string>, blocks: Map<string, Uint8Array>, signal: AbortSignal) {
    const keep = async (cid: string): Promise<readonly Entry[]> =>
      indexCodec.decode(blocks.set(cid, await this.#store.block(cell, cid, signal)).get(cid)!).entries
    for (const year of entries.filter(({ expiresMs }) => expiresMs > this.#node.clock.now())) {
      const months = await keep(year.cid)
      for (const month of months) {
        const isLast = year === entries.at(-1) && month === months.at(-1)
        const days = isLast || !known.has(month.cid) ? await keep(month.cid) : []
        // The sealed segments of the last day stay, although its block is replaced.
        const { cid, proved } = ((isLast && v > 1 && days.at(-1)) || {}) as Partial<BranchEntry>
        if (proved !== undefined) blocks.set(proved, provedBlockOf(await this.#store.entries(cell, cid!, signal)))
      }
    }
  }

  async #read(key: string): Promise<Frame | undefined> {
    const bytes = await this.#kept.get(key)
    return bytes && decodeProof(bytes)
  }

  async #keys(prefix: string): Promise<string[]> {
    const keys: string[] = []
    for await (const key of this.#kept.keys({ gte: prefix, lt: `${prefix}~` })) keys.push(Buffer.from(key).toString())
    return keys
  }
}

/** Returns the CIDs of the months that the years of a stamp name. */
function monthsIn({ blocks }: Frame): string[] {
  return [...blocks.values()].flatMap((block) => {
    try {
      return indexCodec.decode(block).entries.map(({ cid }) => cid)
    } catch {
      // The other blocks are roots, or belong to the cell's state.
      return []
    }
  })
}

function dayOf(key: string): number {
  return Number(key.split('/')[1])
}

function endOf(roots: readonly Root[]): number {
  return roots.flatMap(({ entries }) => entries).reduce((end, { expiresMs }) => Math.max(end, expiresMs), 0)
}
