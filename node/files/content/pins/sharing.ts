import type { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import { MAX_SHARED_BLOCKS, SUCCESSOR_WAIT_MS } from './constants.ts'
import { fold } from './fold.ts'
import { tooManyLinks } from './index-transactions.ts'
import { blocksOfPin, recordOf, Release, sizeOf } from './reach.ts'
import { recheckPin, type RecheckInit } from './recheck.ts'
import * as rows from './records.ts'
import type { PinRecord } from './records.ts'
import { walk, type WalkInit } from './walk.ts'

const NEVER = new AbortController().signal

/** Holds recursive pins in parts (`parts.ts`), and answers the questions that parts make harder. */
export class Sharing {
  readonly #init: RecheckInit
  /** When each running walk began. */
  readonly #walks = new Map<Promise<unknown>, number>()
  /** The running folds, by their root, and how many have begun. */
  readonly #folds = new Map<string, Promise<void>>()
  #begunFolds = 0

  constructor(init: RecheckInit) {
    this.#init = init
  }

  /**
   * Holds all blocks of a pin. The caller must hold its turn.
   *
   * @param mayLack - whether a borrowed part may lack a block, so that the store must be asked for each
   * @returns the pin's record, with the right sizes
   */
  hold(
    root: CID,
    begun: PinRecord | undefined,
    init: WalkInit,
    mayLack: () => boolean,
  ): Promise<PinRecord | undefined> {
    const held = this.#hold(root, begun, init, mayLack).finally(() => this.#walks.delete(held))
    this.#walks.set(held, performance.now())
    return held
  }

  async #hold(root: CID, begun: PinRecord | undefined, init: WalkInit, mayLack: () => boolean) {
    const current = async (): Promise<PinRecord> => (await recordOf(init.sublevel, root.bytes))!
    let record = await walk(root, begun, init)
    if (record?.state === 'pinned') return record
    record = await current()
    if (record.isShared && mayLack() && (await recheckPin(this.#init, root.bytes, undefined, init.signal, 'pinning')))
      await walk(root, await current(), init)
    if (record.isShared) record = { ...record, ...(await this.#count(root, init)) }
    const isWorthIt = record.isShared || record.blocks >= init.limits.sharedBlocks
    if (!isWorthIt || record.blocks > MAX_SHARED_BLOCKS || !(await init.mayShare())) return record
    const folded = fold(root, init.walked, init)
    this.#begunFolds++
    this.#folds.set(keyOf(root.bytes), folded)
    await folded.finally(() => this.#folds.delete(keyOf(root.bytes)))
    return record
  }

  async #count(root: CID, { sublevel, limits, signal }: WalkInit): Promise<Pick<PinRecord, 'blocks' | 'bytes'>> {
    let [blocks, bytes] = [0, 0]
    for await (const page of blocksOfPin(sublevel, root, signal)) {
      blocks += page.length
      if (blocks > limits.links + 1) throw tooManyLinks(limits.links)
      for (const block of page) bytes += block.bytes ?? (await sizeOf(sublevel, block))
    }
    return { blocks, bytes }
  }

  /** A version that replaces another begins as that one ends. Without this wait, both would cost all their blocks. */
  async awaitSuccessors(signal: AbortSignal): Promise<void> {
    const young = [...this.#walks].filter(([, since]) => performance.now() - since < SUCCESSOR_WAIT_MS)
    if (young.length === 0) return
    const leftMs = Math.ceil(young.at(-1)![1] + SUCCESSOR_WAIT_MS - performance.now())
    const timeUp = anySignal([signal, AbortSignal.timeout(Math.max(0, leftMs))])
    await unlessAborted(Promise.allSettled(young.map(([held]) => held)), timeUp).catch(() => undefined)
  }

  pinnedBeside(root: CID): (cid: CID) => Promise<boolean> {
    const { sublevel } = this.#init
    let own: { folds: number; release: Promise<Release> } | undefined
    const measure = async (): Promise<Release> => {
      await this.#folds.get(keyOf(root.bytes))?.catch(() => undefined)
      const release = new Release(sublevel, { remembersAll: true })
      await release.addReferences(root, NEVER)
      return release
    }
    return async ({ multihash: { bytes } }) => {
      for (;;) {
        const { folds, release } = (own ??= { folds: this.#begunFolds, release: measure() })
        const inParts = (await release).endedAt(bytes)
        const count = await sublevel.get(rows.countKey(bytes))
        const isMember = await sublevel.has(rows.memberKey(root.bytes, bytes))
        if (count === undefined || rows.decodeCount(count).pins <= inParts + Number(isMember)) return false
        // A fold may have moved the pin's own reference into a part since the parts were read.
        if (folds === this.#begunFolds) return true
        if (own?.folds === folds) own = undefined
      }
    }
  }

  async measure(
    roots: readonly CID[],
    signal: AbortSignal,
    going: readonly CID[],
  ): Promise<{ bytes: number; ownBytes: number }> {
    const { sublevel } = this.#init
    const [release, union] = [new Release(sublevel), { seen: new Set<string>(), opened: new Set<string>() }]
    let bytes = 0
    for (const root of roots) {
      const record = await recordOf(sublevel, root.bytes)
      if (record === undefined) continue
      if (roots.length === 1 && (record.state === 'pinned' || !record.isShared)) bytes = record.bytes
      else
        for await (const page of blocksOfPin(sublevel, root, signal, union))
          for (const block of page) bytes += block.bytes ?? (await sizeOf(sublevel, block))
    }
    for (const root of going) {
      await release.addMembers(root, signal)
      if ((await recordOf(sublevel, root.bytes))?.isShared) await release.addReferences(root, signal)
    }
    return { bytes, ownBytes: release.freedBytes }
  }
}
