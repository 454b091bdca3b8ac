import { performance } from 'node:perf_hooks'
import type { CID } from 'multiformats/cid'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { freeBuffer } from '../../../base/host/block-buffers.ts'
import type { PackedBlock } from '../blocks/pack-listing.ts'
import type { ScrubProgress } from '../schemas.ts'
import type { StoreHealthInit } from './store-health.ts'

const KEY = 'scrub'
const MIB = 1_048_576
/** In bytes a second. A store that needs more than the usual rate to end within half a period gets up to the highest. */
const [USUAL_RATE, HIGHEST_RATE] = [8 * MIB, 64 * MIB]
/** Each read counts as this many bytes more, so that small blocks are limited too. */
const SEEK_BYTES = 16_384
/** The share of the time in which the scrub may read, while the node is in use and while it is not. */
const [BUSY_SHARE, IDLE_SHARE] = [0.01, 0.5]
/** A node that is always in use must finish too. A pass is late after half a period, and at least this time. */
const [LATE_SHARE, LATE_MS] = [0.2, 3_600_000]
/** The node is in use above this load of its event loop, or this many blocks a second. Epochs alone stay below both. */
const [BUSY_UTILISATION, BUSY_USES] = [0.3, 10]
/** Shorter pauses are added up, and one slow read does not hold the scrub up for long. */
const [SHORTEST_REST_MS, LONGEST_REST_MS] = [20, 5000]
/** The position is stored after each step, so a crash repeats only this much. */
const STEP_MS = 10_000
const PAGE = 64
/** With more packs that cannot be listed, the whole pass goes in the order of the index. */
const MAX_UNLISTED_PACKS = 1024
/** A store that was never scrubbed waits until the node has run for this long, or for one period. */
const FIRST_DELAY_MS = 3_600_000

interface Pass {
  startedAtMs: number
  /** The last block that was checked in the order of the packs. It is absent once the pass has gone on to the index. */
  place?: { pack: number; offset: number } | undefined
  /** The newest pack at the start. Later ones are left to the next pass, so that this one ends. */
  lastPack?: number | undefined
  /** The packs whose blocks are read in the order of the index. Without this list, all blocks are. */
  unlisted?: number[] | undefined
  /** The last multihash that was passed in the index, in base64. It is absent once the pass has ended. */
  after?: string | undefined
  blocks: number
  bytes: number
  /** When this pass or the one before it ended. */
  finishedAtMs?: number | undefined
}

interface Step {
  pass: Pass
  signal: AbortSignal
  endsAtMs: number
  bytesPerSecond: number
}

/**
 * Reads every block once in a period. The store handles the damage, as it does for any other reader.
 *
 * A pass first reads the packs from their start to their end, so that the disk need not seek. It then goes through the
 * index, and reads the blocks that lie in no pack, or in one that did not show all its blocks.
 */
export class Scrub {
  onChecked: (bytes: number) => void = () => {}
  readonly #parts: StoreHealthInit
  readonly #periodMs: number
  readonly #createdAtMs = performance.now()
  #pass: Pass | undefined
  #loaded: Promise<void> | undefined
  /** The pack that is being read, which can take many steps. */
  #listed: { pack: number; blocks: PackedBlock[] | undefined } | undefined
  #owedMs = 0
  #isBusy = false

  constructor(parts: StoreHealthInit, periodMs: number) {
    this.#parts = parts
    this.#periodMs = periodMs
  }

  async progress(): Promise<ScrubProgress> {
    await this.#load()
    const { after, blocks = 0, bytes = 0, finishedAtMs } = this.#pass ?? {}
    return {
      state: after === undefined ? 'waiting' : 'running',
      checkedBlocks: blocks,
      checkedBytes: bytes,
      finished: finishedAtMs === undefined ? null : new Date(finishedAtMs).toISOString(),
      next: after === undefined ? new Date(this.#parts.now() + this.#waitMs()).toISOString() : null,
    }
  }

  /** Checks blocks for some seconds if a pass is due. @returns the time until the next step */
  async step(signal: AbortSignal): Promise<number> {
    const { records, store, now } = this.#parts
    await this.#load()
    if (this.#waitMs() > 0) return this.#waitMs()
    if (this.#pass?.after === undefined) {
      const start = { place: { pack: -1, offset: 0 }, lastPack: store.listPacks().at(-1), unlisted: [], after: '' }
      this.#pass = { ...this.#pass, ...start, startedAtMs: now(), blocks: 0, bytes: 0 }
    }
    await this.#advance(this.#pass, signal)
    await records?.put(KEY, Buffer.from(JSON.stringify(this.#pass)), { sync: false })
    return this.#waitMs()
  }

  async #load(): Promise<void> {
    await (this.#loaded ??= this.#parts.records?.get(KEY).then((bytes) => {
      this.#pass = bytes && JSON.parse(Buffer.from(bytes).toString())
    }))
  }

  #waitMs(): number {
    if (this.#pass === undefined)
      return Math.max(0, this.#createdAtMs + Math.min(FIRST_DELAY_MS, this.#periodMs) - performance.now())
    const ageMs = this.#parts.now() - this.#pass.startedAtMs
    // A pass in the future shows that the clock was wrong, and says nothing about the age of the last check.
    return this.#pass.after !== undefined || ageMs < 0 ? 0 : Math.max(0, this.#periodMs - ageMs)
  }

  async #advance(pass: Pass, signal: AbortSignal): Promise<void> {
    const { store } = this.#parts
    const neededRate = (2000 * ((await store.usedBytes()) + SEEK_BYTES * (await store.count()))) / this.#periodMs
    const bytesPerSecond = Math.min(HIGHEST_RATE, Math.max(USUAL_RATE, neededRate))
    const step = { pass, signal, bytesPerSecond, endsAtMs: performance.now() + STEP_MS }
    await this.#readPacks(step)
    await this.#readIndex(step)
  }

  async #readPacks(step: Step): Promise<void> {
    const { pass } = step
    if (pass.place === undefined) return
    const packs = this.#parts.store.listPacks().filter((pack) => pack >= pass.place!.pack && pack <= pass.lastPack!)
    for (const pack of packs) {
      if (isOver(step)) return
      if (pass.unlisted === undefined || pass.unlisted.includes(pack)) continue
      if (pass.place.pack !== pack) pass.place = { pack, offset: -1 }
      const blocks = await this.#list(pack, step.signal)
      if (blocks === undefined && pass.unlisted.push(pack) > MAX_UNLISTED_PACKS) pass.unlisted = undefined
      for (const block of blocks ?? []) {
        if (block.offset <= pass.place.offset) continue
        if (isOver(step)) return
        await this.#check(block, step)
        pass.place.offset = block.offset
      }
    }
    pass.place = this.#listed = undefined
  }

  async #list(pack: number, signal: AbortSignal): Promise<PackedBlock[] | undefined> {
    if (this.#listed?.pack === pack) return this.#listed.blocks
    const begunMs = performance.now()
    const blocks = await this.#parts.store.listPack(pack).catch(ignoreUnlessClosed)
    this.#listed = { pack, blocks }
    await this.#pace(performance.now() - begunMs, 0, signal)
    return blocks
  }

  async #readIndex(step: Step): Promise<void> {
    const [{ store, local, now }, { pass }] = [this.#parts, step]
    const listed = new Set(pass.unlisted && store.listPacks()).difference(new Set(pass.unlisted))
    while (!isOver(step)) {
      const [begunMs, after] = [performance.now(), pass.after ? Buffer.from(pass.after, 'base64') : undefined]
      const page = await store.list({ limit: PAGE, ...(after && { after }) })
      await local.findUnlisted({ after, last: page.at(-1)?.cid.multihash.bytes })
      if (page.length === 0) return void Object.assign(pass, { after: undefined, finishedAtMs: now() })
      const tookMs = performance.now() - begunMs
      for (const block of page) {
        const isDue = block.pack === undefined || !listed.has(block.pack)
        if (isDue && isOver(step)) return
        if (isDue) await this.#check(block, step)
        pass.after = Buffer.from(block.cid.multihash.bytes).toString('base64')
      }
      await this.#pace(tookMs, 0, step.signal)
    }
  }

  async #check({ cid, bytes }: { cid: CID; bytes: number }, { pass, signal, bytesPerSecond }: Step): Promise<void> {
    const begunMs = performance.now()
    await this.#parts.store.borrow(cid).then(freeBuffer, ignoreUnlessClosed)
    pass.blocks += 1
    pass.bytes += bytes
    this.onChecked(bytes)
    await this.#pace(performance.now() - begunMs, (1000 * (bytes + SEEK_BYTES)) / bytesPerSecond, signal)
  }

  /** Rests after a read. Whatever happens during the rest is the work of others, and lengthens the next one. */
  async #pace(tookMs: number, leastMs: number, signal: AbortSignal): Promise<void> {
    const { store, now } = this.#parts
    const isLate = now() - this.#pass!.startedAtMs > Math.max(LATE_MS, this.#periodMs / 2)
    const busyShare = isLate ? LATE_SHARE : BUSY_SHARE
    this.#owedMs += Math.max(leastMs, tookMs / (this.#isBusy ? busyShare : IDLE_SHARE)) - tookMs
    if (this.#owedMs < SHORTEST_REST_MS) return
    const restMs = Math.min(this.#owedMs, LONGEST_REST_MS)
    const [uses, loop] = [store.reads + store.writes, performance.eventLoopUtilization()]
    await rest(restMs, signal)
    this.#owedMs = 0
    const usesPerSecond = (1000 * (store.reads + store.writes - uses)) / restMs
    this.#isBusy = usesPerSecond > BUSY_USES || performance.eventLoopUtilization(loop).utilization > BUSY_UTILISATION
  }
}

const isOver = ({ signal, endsAtMs }: Step): boolean => signal.aborted || performance.now() > endsAtMs

/** No single block or pack may keep the scrub from all that follow it. */
function ignoreUnlessClosed(error: unknown): undefined {
  if (codeOf(error) === 'E_STORAGE_CLOSED') throw error
  return undefined
}
