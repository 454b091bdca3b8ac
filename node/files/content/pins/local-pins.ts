import { CID } from 'multiformats/cid'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'
import type { GcRow, VerifyRow } from '../schemas.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import { PAGE_ROWS, PIN_LIMITS } from './constants.ts'
import { discard } from './discard.ts'
import { ExpectedRoots, SweepLeases, storedBlocks } from './gc-roots.ts'
import { collectGarbage } from './gc.ts'
import { LeafPins } from './leaf-pins.ts'
import { Leases } from './leases.ts'
import { Ledger, type Transaction } from './ledger.ts'
import { checkRoot, isLeaf } from './links.ts'
import { LostBlockScan } from './lost-block-scan.ts'
import { beginAfter, pagesOfKeys } from './pages.ts'
import { dropMembers, dropReferences, dropWanted } from './fold.ts'
import { blocksAfter, blocksOfPin, cidOfBlock, recordOf } from './reach.ts'
import { Sharing } from './sharing.ts'
import { describeLoss, findLacking, recheckPin, type RecheckInit } from './recheck.ts'
import * as rows from './records.ts'
import type { PinRecord } from './records.ts'
import { stopping, unknown } from './refusals.ts'
import { MemoryBudget } from './memory-budget.ts'
import * as steps from './index-transactions.ts'
import { GcWhenFull } from './gc-when-full.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import type { HeldStat, Lease, LocalPin, LocalPins, PinStore, PinWalkOptions, VerifyOptions } from './types.ts'
import { allBlocks, verifyBlocks } from './verify.ts'
import { holdBlock, NOTHING_YET, type WalkInit, type WalkLimits } from './walk.ts'

export interface LocalPinsInit {
  /** The sublevel that only this index uses. */
  sublevel: Sublevel
  store: PinStore
  /** A pin has become whole, or is gone. */
  onSettled?: (root: CID, isPinned: boolean) => void
  /** A pin has lost a block. */
  onBroken?: (root: CID) => void
  now?: () => number
  /** Is asked before parts are written, which releases before 0.10.0 cannot read. Without it they are allowed. */
  mayShare?: (() => Promise<boolean>) | undefined
  limits?: Partial<WalkLimits>
}

export function createLocalPins(init: LocalPinsInit): LocalPins {
  return new PinIndex(init)
}

/**
 * What this node holds (`records.ts`). A pin counts each block in a row of its own as it arrives, and borrows what other
 * pins hold whole. A large pin then folds its rows into parts, for the next version to borrow (`parts.ts`). Unpin reads
 * no block, and gc needs only the counts.
 */
class PinIndex implements LocalPins {
  readonly #sublevel: Sublevel
  readonly #store: PinStore
  readonly #onSettled: (root: CID, isPinned: boolean) => void
  readonly #onBroken: (root: CID) => void
  readonly #now: () => number
  readonly #limits: WalkLimits
  readonly #ledger: Ledger
  readonly #leases = new Leases()
  readonly #expected = new ExpectedRoots()
  readonly #turns = new KeyedLock()
  readonly #room = new MemoryBudget()
  readonly #sweeps: GcWhenFull
  readonly #lost: LostBlockScan
  readonly #parts: RecheckInit
  readonly #sharing: Sharing
  readonly #leafPins: LeafPins
  readonly #mayShare: () => Promise<boolean>
  /** False from a loss, or from the start, until a moment at which every pin is whole. Parts are trusted only while it is true. */
  #isSound = false
  #dropping = 0
  /** The large pins that were compared ahead of the rest of the store, so that no question repeats that work. */
  readonly #confirmed = new Set<string>()
  #losses = 0
  #onLost: (root: CID) => void = () => {}
  #onDamaged: (block: CID) => void = () => {}
  #isKnown: (() => Promise<void>) | undefined
  #onUnpinned: (root: CID) => void = () => {}
  #young: Lease | undefined
  #closing = AbortSignal.abort()
  #close: (reason: Error) => void = () => {}

  constructor(init: LocalPinsInit) {
    this.#sublevel = init.sublevel
    this.#store = init.store
    this.#onSettled = init.onSettled ?? (() => {})
    this.#onBroken = init.onBroken ?? (() => {})
    this.#now = init.now ?? machineTime
    this.#limits = { ...PIN_LIMITS, ...init.limits }
    this.#ledger = new Ledger(init.sublevel)
    const [store, now] = [init.store, this.#now]
    this.#sweeps = new GcWhenFull({
      store,
      signal: () => this.#closing,
      stat: () => this.stat(),
      gc: () => this.gc(this.#closing, { isThorough: false }),
    })
    this.#parts = { sublevel: init.sublevel, ledger: this.#ledger, store, now }
    this.#sharing = new Sharing(this.#parts)
    this.#leafPins = new LeafPins({ ledger: this.#ledger, store, now, leases: this.#leases, room: this.#room })
    this.#mayShare = init.mayShare ?? (async () => true)
    this.#lost = new LostBlockScan({
      ...this.#parts,
      turns: this.#turns,
      onLost: (root) => {
        this.#losses += 1
        this.#onBroken(root)
        this.#onLost(root)
      },
    })
  }

  async open(): Promise<void> {
    const closing = new AbortController()
    this.#closing = closing.signal
    this.#confirmed.clear()
    this.#isSound = false
    this.#close = (reason) => closing.abort(reason)
    for await (const key of this.#sublevel.keys(rows.allLeaving())) {
      const root = rows.keyEnd(key).slice()
      // A failure is the database's, which stops the node; the next start goes on.
      void this.#turns.run(keyOf(root), undefined, () => this.#dropRows(root, true)).catch(() => {})
    }
  }

  async close(): Promise<void> {
    this.#close(stopping())
    await this.#turns.end(stopping())
    await Promise.all([this.#lost.settled(), this.#sweeps.settled()])
    await this.#ledger.settled()
  }

  async pin(cid: CID, options: PinWalkOptions): Promise<LocalPin> {
    this.#checkOpen()
    checkRoot(cid)
    return this.#turns.run(keyOf(cid.bytes), options.signal, (signal) => this.#pin(cid, { ...options, signal }))
  }

  async unpin(cid: CID): Promise<void> {
    this.#checkOpen()
    const reason = new CodedError('E_ABORTED', `${cid} was unpinned`)
    await this.#turns.takeOver(keyOf(cid.bytes), reason, async () => {
      this.#dropping++
      const left = await this.#ledger.run((tx) => steps.leave(tx, cid.bytes)).finally(() => this.#dropping--)
      await this.#dropRows(cid.bytes, left?.isShared === true)
      this.#settled(cid, false)
      this.#onUnpinned(cid)
    })
  }

  expect(cid: string): void {
    this.#expected.add(cid)
  }

  listExpected(roots: () => AsyncIterable<string>): void {
    this.#expected.lists.push(roots)
  }

  expectListed(cid: string): void {
    this.#expected.addListed(cid)
  }

  async get(cid: CID): Promise<LocalPin | undefined> {
    const isInDoubt = this.#isInDoubt(cid)
    const pin = await this.#recorded(cid)
    if (!isInDoubt || pin?.state !== 'pinned' || this.#closing.aborted) return pin
    for await (const [lacking] of findLacking(this.#parts, cid.bytes, undefined, this.#closing))
      return { ...pin, state: 'failed', error: describeLoss(lacking!), wasWhole: true }
    if (this.#store.isComparing && pin.blocks > PAGE_ROWS) this.#confirmed.add(pin.cid)
    return pin
  }

  /** Whether the pin's record may not tell of a loss yet. */
  #isInDoubt(cid: CID): boolean {
    const { isSearching, isComparing } = this.#store
    return isSearching || this.#lost.isInDoubt(cid) || (isComparing === true && !this.#confirmed.has(cid.toString()))
  }

  async #recorded(cid: CID): Promise<LocalPin | undefined> {
    const record = await recordOf(this.#sublevel, cid.bytes)
    return record && rows.localPin(cid, record)
  }

  async list({ after, limit }: { after?: string; limit: number }): Promise<LocalPin[]> {
    const range = { ...rows.allPins(), limit }
    const pins: LocalPin[] = []
    const from = after === undefined ? range : { ...beginAfter(range, rows.pinKey(CID.parse(after).bytes)), limit }
    for await (const [key, value] of this.#sublevel.entries(from)) {
      pins.push(rows.localPin(CID.decode(rows.keyEnd(key)), rows.decodePin(value)))
    }
    return pins
  }

  async blocksOf(cid: CID, { after, limit }: { after?: Uint8Array; limit: number }): Promise<CID[]> {
    return (await blocksAfter(this.#sublevel, cid, after, limit)).map(cidOfBlock)
  }

  async *allBlocksOf(cid: CID, signal?: AbortSignal): AsyncGenerator<CID[]> {
    for await (const page of blocksOfPin(this.#sublevel, cid, signal)) yield page.map(cidOfBlock)
  }

  measure(roots: readonly CID[], signal: AbortSignal, going = roots): Promise<{ bytes: number; ownBytes: number }> {
    return this.#sharing.measure(roots, signal, going)
  }

  storedBelow(root: CID, signal: AbortSignal): AsyncIterable<CID> {
    return storedBlocks(root, { store: this.#store, signal })
  }

  async isHeld(cid: CID): Promise<boolean> {
    return this.#leases.isHeld(cid) || (await this.isPinned(cid))
  }

  async isStored(cid: CID): Promise<boolean> {
    return (await this.#store.has(cid)) || this.#store.isUnreadable?.(cid) === true
  }

  hold(): Lease {
    return this.#leases.hold()
  }

  stored(cid: CID): void {
    void this.#young?.add(cid)
  }

  damaged(cid: CID): void {
    this.#isSound = false
    this.#lost.add(cid, this.#closing)
    this.#onDamaged(cid)
  }

  onDamaged(listener: (block: CID) => void): void {
    this.#onDamaged = listener
  }

  async findUnlisted({ after, last }: Parameters<LocalPins['findUnlisted']>[0]): Promise<void> {
    const upTo = { ...rows.allCounts(), ...(last && { lt: rows.beyond(rows.countKey(last)) }) }
    const range = after === undefined ? upTo : beginAfter(upTo, rows.countKey(after))
    for await (const keys of pagesOfKeys(this.#sublevel, range, this.#closing))
      for (const cid of keys.map((key) => rows.cidOf(rows.keyEnd(key))))
        if (!(await this.isStored(cid))) this.damaged(cid)
  }

  traced(): Promise<void> {
    return this.#lost.settled()
  }

  get isTracing(): boolean {
    return this.#lost.isInDoubt()
  }

  get isChecking(): boolean {
    return this.#store.isSearching === true || this.#store.isComparing === true || this.isTracing
  }

  async recheck(): Promise<number> {
    this.#isSound = false
    this.#lost.add(undefined, this.#closing)
    await this.#lost.settled()
    if (this.isTracing) throw stopping()
    return this.#losses
  }

  async retryBroken(): Promise<void> {
    if ((await this.stat()).pins.failed === 0) return
    const limit = PAGE_ROWS
    for (
      let page = await this.list({ limit });
      page.length > 0;
      page = await this.list({ limit, after: page.at(-1)!.cid })
    )
      for (const { cid, state, wasWhole } of page) if (wasWhole && state === 'failed') this.#onLost(CID.parse(cid))
  }

  guardGc(isKnown: () => Promise<void>): void {
    this.#isKnown = isKnown
  }

  onLost(listener: (root: CID) => void): void {
    this.#onLost = listener
  }

  onUnpinned(listener: (root: CID) => void): void {
    this.#onUnpinned = listener
  }

  makeRoom(): Promise<boolean> {
    return this.#sweeps.makeRoom()
  }

  async discard(roots: readonly CID[]): Promise<void> {
    if (roots.length === 0) return
    this.#checkOpen()
    const [store, sublevel, leases, signal] = [this.#store, this.#sublevel, this.#leases, this.#closing]
    const lease = leases.hold()
    const sparing = new SweepLeases({
      expected: this.#expected,
      store,
      lease,
      signal,
      isPinned: (cid) => this.isPinned(cid),
    })
    const endSweep = this.#expected.beginSweep()
    try {
      await discard(roots, { store, sublevel, leases, sparing, signal })
    } finally {
      endSweep()
      lease.release()
    }
  }

  async *gc(signal: AbortSignal, { isThorough = true } = {}): AsyncGenerator<GcRow> {
    if (this.#isKnown !== undefined) await this.#isKnown()
    this.#checkOpen()
    if (this.#young !== undefined) throw new CodedError('E_GC_RUNNING', 'garbage collection is already running')
    const lease = (this.#young = this.#leases.hold())
    const [store, sublevel, leases] = [this.#store, this.#sublevel, this.#leases]
    const sparing = new SweepLeases({
      expected: this.#expected,
      store,
      lease,
      signal,
      isPinned: (cid) => this.isPinned(cid),
    })
    const endSweep = this.#expected.beginSweep()
    try {
      yield* collectGarbage({ store, sublevel, leases, sparing, signal }, isThorough)
    } finally {
      endSweep()
      lease.release()
      this.#young = undefined
    }
  }

  async *verify(cid: CID | undefined, options: VerifyOptions): AsyncGenerator<VerifyRow> {
    this.#checkOpen()
    if (cid !== undefined && (await this.#recorded(cid)) === undefined) throw unknown(cid)
    const everything = () => allBlocks(this.#sublevel, this.#store, (block) => this.isStored(block))
    const pages = cid === undefined ? everything() : this.allBlocksOf(cid, options.signal)
    const isPinned = (block: CID): Promise<boolean> => this.isPinned(block)
    const onMissing = (block: CID): void => this.damaged(block)
    yield* verifyBlocks(pages, { store: this.#store, leases: this.#leases, isPinned, onMissing }, options)
  }

  async stat(): Promise<HeldStat> {
    return rows.decodeTotals(await this.#sublevel.get(rows.TOTALS_KEY))
  }

  async #pin(cid: CID, options: PinWalkOptions): Promise<LocalPin> {
    const isDirect = options.mode === 'direct'
    const isInDoubt = this.#isInDoubt(cid)
    const known = await this.#recorded(cid)
    if (!this.#isSound) await this.#noteIfSound()
    if (
      isInDoubt &&
      known?.state === 'pinned' &&
      (await recheckPin(this.#parts, cid.bytes, undefined, options.signal))
    ) {
      this.#isSound = false
      this.#onBroken(cid)
    }
    const whole = known === undefined ? await this.#leafPins.pin(cid, options) : undefined
    if (whole !== undefined) return this.#pinned(cid, whole)
    if (!isDirect && known?.mode === 'direct') await this.#dropBelow(cid)
    const begin = (tx: Transaction): Promise<PinRecord> => steps.begin(tx, cid, options.mode, this.#now())
    const isNew = known === undefined && !isDirect
    const begun = this.#ledger.run(begin, steps.readsOf(cid.bytes), { mayWait: isNew })
    // Its failure is reported below. Nothing awaits it while the root is being fetched.
    begun.catch(() => {})
    try {
      // A new pin's record precedes its other rows, and shares their sync if the root arrives quickly.
      const record = isNew ? undefined : await begun
      const ended = record?.state === 'pinned' ? record : await this.#hold(cid, record, options)
      await begun
      return this.#pinned(cid, ended)
    } catch (error) {
      this.#ledger.hurry()
      await begun
      options.signal.throwIfAborted()
      const reason = { code: codeOf(error), message: messageOf(error) }
      const failed = { state: 'failed' as const, since: this.#now(), error: reason }
      // The first failure is the one to report. The database reports its own failures to the node.
      await this.#ledger.run((tx) => steps.end(tx, cid.bytes, failed)).catch(() => {})
      throw error
    }
  }

  async #noteIfSound(): Promise<void> {
    const isCalm = (): boolean => !this.isChecking && this.#dropping === 0
    if (!isCalm()) return
    const losses = this.#losses
    const { pinning, failed } = (await this.stat()).pins
    this.#isSound = pinning + failed === 0 && isCalm() && losses === this.#losses
  }

  async #hold(cid: CID, begun: PinRecord | undefined, options: PinWalkOptions): Promise<PinRecord> {
    const init = this.#walkInit(options)
    let record: PinRecord | undefined
    if (options.mode === 'direct') {
      await holdBlock(cid, { cid: rows.asV1(cid), depth: 0 }, init, true)
      await this.#dropBelow(cid)
    } else if (begun === undefined && isLeaf(cid) && options.isBackground !== true) {
      // A new pin of one block needs no walk.
      init.report(NOTHING_YET, cid)
      record = (await holdBlock(cid, { cid, depth: 0 }, init)).record
    } else {
      record = await this.#sharing.hold(cid, begun, init, () => !this.#isSound || this.isChecking)
    }
    if (record?.state !== 'pinned') {
      const sizes = record && { blocks: record.blocks, bytes: record.bytes }
      const end = (tx: Transaction): Promise<PinRecord | undefined> =>
        steps.end(tx, cid.bytes, { ...sizes, state: 'pinned', since: this.#now() })
      record = (await this.#ledger.run(end, steps.readsOf(cid.bytes)))!
    }
    init.report(record, undefined)
    return record
  }

  #pinned(cid: CID, record: PinRecord): LocalPin {
    this.#settled(cid, true)
    return rows.localPin(cid, record)
  }

  #settled(cid: CID, isPinned: boolean): void {
    this.#expected.delete(cid)
    this.#onSettled(cid, isPinned)
  }

  #walkInit({ get, signal, isBackground, onProgress }: PinWalkOptions): WalkInit {
    const report: WalkInit['report'] = ({ blocks, bytes, totalBytes }, missing) => {
      onProgress?.({ blocks, bytes, totalBytes, ...(missing === undefined ? {} : { missing: missing.toString() }) })
    }
    const limits = this.#limits
    const parts = { sublevel: this.#sublevel, ledger: this.#ledger, leases: this.#leases, store: this.#store }
    return {
      ...parts,
      room: this.#room,
      limits,
      get,
      signal,
      isBackground,
      now: this.#now,
      mayShare: this.#mayShare,
      walked: { linkless: new Set(), leaves: new Map() },
      report,
    }
  }

  /** Ends an unpin: all rows of the root, then the note that they are to go. */
  async #dropRows(root: Uint8Array, isShared: boolean): Promise<void> {
    const init = { ...this.#parts, store: this.#store, signal: this.#closing }
    this.#dropping++
    if (isShared) await this.#sharing.awaitSuccessors(this.#closing)
    await dropWanted(root, init)
    await dropMembers(root, init)
    await dropReferences(root, init)
    await this.#ledger.run(async (tx) => tx.del(rows.leavingKey(root)))
    // After a failure, the parts that are left may lack blocks of which no pin knows.
    this.#dropping--
  }

  /** Makes a pin of mode direct what it is: its root alone, with no link taken. */
  async #dropBelow(cid: CID): Promise<void> {
    const init = { ...this.#parts, store: this.#store, signal: this.#closing }
    await dropWanted(cid.bytes, init)
    await dropMembers(cid.bytes, init, cid.multihash.bytes)
    await dropReferences(cid.bytes, init)
    await this.#ledger.run((tx) => steps.keepBare(tx, cid))
  }

  async isPinned(cid: CID): Promise<boolean> {
    return this.#sublevel.has(rows.countKey(cid.multihash.bytes))
  }

  pinnedBeside(root: CID): (cid: CID) => Promise<boolean> {
    return this.#sharing.pinnedBeside(root.toV1())
  }

  async pinnedBytes({ multihash }: Pick<CID, 'multihash'>): Promise<number | undefined> {
    const count = await this.#sublevel.get(rows.countKey(multihash.bytes))
    return count && rows.decodeCount(count).bytes
  }

  #checkOpen(): void {
    if (this.#closing.aborted) throw stopping()
  }
}
