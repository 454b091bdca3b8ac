import type { CID } from 'multiformats/cid'
import type { OldFiles } from './old-files.ts'
import { reviewPacks, type PackKeeper } from './pack-review.ts'
import type { Packs } from './packs.ts'
import { ignoreDiskError } from './refusals.ts'
import { cidOf, type Row } from './row.ts'

const PAGE = 256
/** Work that nobody has asked for rests this many times as long as it took. */
const WATCH_REST_FACTOR = 100
/** So few lost packs are looked at after every miss. */
const ALWAYS_WATCHED = 4

export interface StoreCheckInit extends Omit<PackKeeper, 'packs' | 'findLosses'> {
  files: OldFiles
  packs: () => Packs
  /** Reads a block, and reports it if it is lost. */
  examine: (cid: CID) => Promise<unknown>
  /** Reports blocks whose rows were removed. */
  onGone: (cids: CID[]) => void
  /** Whether a task of `exclusively` runs or waits. */
  isBusy: () => boolean
  /** Runs a task while no other one moves or erases the blocks of packs. */
  exclusively: (signal: AbortSignal | undefined, task: (signal: AbortSignal) => Promise<void>) => Promise<void>
}

/** Compares the packs and the files with the index. Each comparison is one pass, however many blocks are lost. */
export class StoreCheck {
  readonly #init: StoreCheckInit
  /** The packs that have lost blocks since the start. */
  readonly #watched = new Set<number>()
  #watching: Promise<boolean> | undefined
  #nextWatchMs = 0
  #searches = 0

  constructor(init: StoreCheckInit) {
    this.#init = init
  }

  /** Whether blocks are known to be lost, but not yet which. */
  get isSearching(): boolean {
    return this.#searches > 0
  }

  get keeper(): PackKeeper {
    return { ...this.#init, packs: this.#init.packs(), findLosses: this.#findLosses.bind(this) }
  }

  /** @param isThorough - also reads the unchanged packs in which the index counts bytes as dead */
  reviewPacks(isThorough: boolean, outer?: AbortSignal): Promise<void> {
    return this.#init.exclusively(outer, async (signal) => {
      const packs = this.#init.packs()
      const doubted = isThorough ? [...packs.entries].filter(([, { dead, unread }]) => dead + unread.length > 0) : []
      const chosen = new Set([...(await packs.listChanged()), ...doubted.map(([pack]) => pack)])
      await reviewPacks(this.keeper, [...chosen], signal)
    })
  }

  /** A read has found a block of this pack damaged or missing. If the pack has changed, so may others. */
  noteLoss(pack: number): void {
    const packs = this.#init.packs()
    const isNews = !this.#watched.has(pack) && packs.hasChanged(pack)
    packs.noteLoss(pack)
    this.#watched.add(pack)
    if (isNews) void this.#search(this.reviewPacks(false)).catch(() => undefined)
  }

  /** Called when a block is not found, because a lost pack may be back with its drive. @returns whether it looked */
  watch(): Promise<boolean> | boolean {
    if (this.#watched.size === 0) return false
    const begunMs = performance.now()
    if (this.#watching !== undefined || this.#init.isBusy() || begunMs < this.#nextWatchMs)
      return this.#watching ?? false
    const pause = (factor: number): void => void (this.#nextWatchMs = begunMs + factor * (performance.now() - begunMs))
    if (!this.#watched.values().some((pack) => this.#init.packs().hasChanged(pack))) {
      if (this.#watched.size > ALWAYS_WATCHED) pause(WATCH_REST_FACTOR)
      return false
    }
    return (this.#watching = this.#search(this.reviewPacks(false))
      .catch(() => pause(WATCH_REST_FACTOR))
      .then(() => true)
      .finally(() => (this.#watching = undefined)))
  }

  /** Whether a block lies beyond the end of a pack that is known to have lost others. */
  isCutOff({ place, bytes }: Row): boolean {
    if (place === undefined || !this.#watched.has(place.pack)) return false
    return (this.#init.packs().files.stat(place.pack)?.size ?? 0) < place.offset + bytes
  }

  /** Reports every block whose file is gone or has another size. */
  checkFiles(signal?: AbortSignal): Promise<void> {
    return this.#search(this.#examineRows((key, row) => this.#lacksFile(key, row), signal))
  }

  #lacksFile(key: Uint8Array, row: Row): boolean {
    return !row.packed && this.#init.files.measure(cidOf(key, row).multihash) !== row.bytes
  }

  async #findLosses(packs: ReadonlySet<number>, signal: AbortSignal): Promise<void> {
    for (const pack of packs) this.#watched.add(pack)
    // After a crash from here on, the next start must still find the pins.
    await this.#search(this.#init.packs().index.setUnchecked(true))
    await this.#search(this.#examineRows((_, { place }) => place !== undefined && packs.has(place.pack), signal))
  }

  async #examineRows(isDoubted: (key: Uint8Array, row: Row) => boolean, signal?: AbortSignal): Promise<void> {
    const packs = this.#init.packs()
    // The deletions of many rows share a sync.
    const doubted: CID[] = []
    const examine = () => this.#examineAll(doubted.splice(0))
    for (
      let page = await packs.list(undefined, PAGE);
      page.length > 0;
      page = await packs.list(page.at(-1)!.key, PAGE)
    ) {
      signal?.throwIfAborted()
      for (const { key, row } of page) if (isDoubted(key, row)) doubted.push(cidOf(key, row))
      if (doubted.length >= PAGE) await examine()
    }
    await examine()
  }

  /** A block beyond the end of its pack is lost, and a failed read of each would cost more than fetching it again. */
  async #examineAll(cids: CID[]): Promise<void> {
    const packs = this.#init.packs()
    const gone = new Set<CID>()
    await this.#init
      .lock(cids, async () => {
        const changes = []
        for (const cid of cids) {
          const [key, before] = [cid.multihash.bytes, await packs.row(cid.multihash.bytes)]
          if (before !== undefined && this.isCutOff(before)) changes.push({ cid, key, row: undefined, before })
        }
        if (changes.length > 0) await packs.commit(changes)
        for (const { cid } of changes) gone.add(cid)
      })
      .catch(ignoreDiskError)
    if (gone.size > 0) this.#init.onGone([...gone])
    await Promise.all(cids.filter((cid) => !gone.has(cid)).map(this.#init.examine))
  }

  #search(search: Promise<void>): Promise<void> {
    this.#searches += 1
    return search.finally(() => (this.#searches -= 1))
  }
}
