import { code as DAG_CBOR } from '@ipld/dag-cbor'
import type { CID } from 'multiformats/cid'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Content, Lease } from '../../content/index.ts'
import type { Service } from '../../../base/host/service.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { ticker, type Scheduled, type Task } from '../../../base/host/task.ts'
import { bytesOf, EpochPins, oldestOf, type EpochPinsInit, type SegmentPin } from './epoch-pins.ts'
import { blocksOf, isSegmentRoot, rootOf, SEGMENT_EPOCHS, segmentOf, type Block } from './epoch-segments.ts'
import type { NodeChain } from '../../../mesh/chain/index.ts'

/** The limit on epochs that wait to be stored as content. Beyond it, all but the last two segments are skipped. */
const MAX_BACKLOG = 2_048
/** The limit on segments that wait for their pin. Beyond it, the oldest is dropped. */
const MAX_UNPINNED = 4
const LOOK_MS = 15_000
/**
 * A segment ends on all nodes at once, and pinning it briefly loads the disk and the CPU. Each node therefore waits a
 * random time up to this limit, so that enough validators keep the chain running.
 */
const SPREAD_MS = 6_000
/** A node keeps its own copy of a segment that others hold for this many epochs, in case they still need it. */
const SPARE_COPY_EPOCHS = 4 * SEGMENT_EPOCHS
/** A writer that finds the store full is given this much room at a time. */
const EVICTED_BYTES = 16 * 1_048_576

export interface EpochContentInit extends Pick<EpochPinsInit, 'pins' | 'agreed'>, Scheduled {
  chain: Pick<NodeChain, 'state' | 'onFinal' | 'oldest' | 'gaps' | 'block' | 'keep'>
  content: Pick<Content, 'put' | 'local' | 'stored' | 'yieldRoom' | 'openToMesh'>
  cell: Pick<CellState, 'isLeader'>
  /** The most that epochs may take of this node's block store, unless all epochs are to be kept. */
  budgetBytes: number
  log: Log
  /** Overrides `SPREAD_MS` in tests. */
  spreadMs?: number
}

interface Segment {
  readonly from: number
  readonly to: number
  readonly lease: Lease
  readonly headers: CID[]
  /** The multihashes of all its blocks, which other cells may fetch before the segment is pinned. */
  readonly blocks: Set<string>
  bytes: number
  /** A pin that the cell has agreed on once and removed since is not made again. */
  wasPinned?: true
  root: CID | undefined
}

/**
 * Stores final epochs as content: each header and list under its CID, and one root per 256 epochs, which the cell's
 * leader pins. This happens after an epoch is final, so a failure here does not delay the chain. An epoch can be
 * fetched at once, but only the root is synced: a restart stores the last two segments again.
 *
 * This content is a convenience, because the chain has its own store. It therefore stays within a budget, gives way to
 * users' content, and deletes its own blocks when they are unpinned.
 */
export class EpochContent implements Service {
  readonly name = 'epoch content'
  readonly #init: EpochContentInit
  readonly #stopped = new AbortController()
  readonly #pins: EpochPins
  /** The size of the pinned segments on this node when they were last listed. */
  #pinnedBytes = 0
  #isTrimDue = true
  #evicting: Promise<boolean> | undefined
  #discarding: Promise<void> = Promise.resolve()
  #next = 1
  #segment: Segment | undefined
  #unpinned: Segment[] = []
  #unlisten = (): void => {}
  /** True while a completed segment waits out its random delay. */
  #isSpreading = false
  readonly #storing: Task
  readonly #pinning: Task

  constructor(init: EpochContentInit) {
    this.#init = init
    this.#pins = new EpochPins({ ...init, signal: this.#stopped.signal })
    this.#storing = ticker(
      init,
      'store epochs',
      LOOK_MS,
      () => this.#storeNew(),
      () => false,
    )
    this.#pinning = ticker(init, 'pin epochs', LOOK_MS, () => this.#look())
  }

  async start(): Promise<void> {
    const { chain, content, budgetBytes } = this.#init
    content.local.onUnpinned((root) => this.#unpinnedHere(root))
    content.openToMesh(({ multihash }) =>
      [this.#segment, ...this.#unpinned].some((segment) => segment?.blocks.has(keyOf(multihash.bytes))),
    )
    content.yieldRoom({
      usage: async () => {
        const pinnedBytes = bytesOf(await this.#listed())
        const bytes = this.#pinnedBytes + this.#leasedBytes()
        return { bytes, pinnedBytes, budgetBytes: chain.keep === 0 ? null : budgetBytes }
      },
      yieldableBytes: () => (chain.keep === 0 ? 0 : this.#pinnedBytes),
      free: () => (this.#evicting ??= this.#evict().finally(() => (this.#evicting = undefined))),
    })
    this.#unlisten = chain.onFinal(() => this.#storing.wake())
    this.#pinning.start()
    this.#next = this.#first()
    this.#storing.start(0)
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    this.#unlisten()
    await Promise.all([this.#storing.stop(), this.#pinning.stop()])
    await Promise.all([this.#evicting, this.#discarding])
    for (const { lease } of [...this.#unpinned, ...(this.#segment === undefined ? [] : [this.#segment])])
      lease.release()
  }

  /** Returns the height to start from. It includes the last complete segment, which may not be pinned yet. */
  #first(): number {
    const { chain } = this.#init
    const { from } = segmentOf(Math.max(1, chain.state.height))
    const start = Math.max(1, from - SEGMENT_EPOCHS)
    if (chain.oldest <= start) return start
    return chain.oldest <= from ? from : segmentOf(chain.oldest + SEGMENT_EPOCHS - 1).from
  }

  async #storeNew(): Promise<void> {
    const { chain, log } = this.#init
    while (!this.#stopped.signal.aborted) {
      const { height } = chain.state
      if (this.#next < Math.max(chain.oldest, this.#back(MAX_BACKLOG))) this.#skip()
      this.#crossGap()
      if (this.#next > height) return
      try {
        await this.#put(this.#next)
      } catch (error) {
        // The store is full or is stopping, so this segment is skipped.
        log.warn('an epoch did not become content', { height: this.#next, reason: messageOf(error) })
        this.#abandon()
        this.#next = segmentOf(this.#next).to
      }
      this.#next += 1
    }
  }

  /** A segment in which a recovery has skipped heights is never whole, so it is left out. */
  #crossGap(): void {
    const next = this.#init.chain.gaps.atOrAfter(this.#next)
    if (next !== this.#next) this.#abandon()
    this.#next = next
  }

  /** @returns the height that lies this many epochs before the last one; skipped heights do not count */
  #back(epochs: number): number {
    const { gaps, state } = this.#init.chain
    return gaps.back(state.height, epochs)
  }

  async #put(height: number): Promise<void> {
    const { chain, content } = this.#init
    const epoch = await chain.block(height)
    if (epoch === undefined) throw new Error('it is no longer kept')
    const { from, to } = segmentOf(height)
    if (height === from)
      this.#segment = {
        from,
        to,
        lease: content.local.hold(),
        headers: [],
        blocks: new Set(),
        bytes: 0,
        root: undefined,
      }
    const segment = this.#segment
    if (segment === undefined) return
    const blocks = blocksOf(epoch)
    segment.headers.push(blocks[0].cid)
    await this.#store(segment, blocks, true)
    if (height < to || this.#segment !== segment) return
    const root = rootOf(chain.state.mesh, segment, segment.headers)
    await this.#store(segment, [root])
    segment.root = root.cid
    if (this.#segment === segment) this.#completed(segment)
  }

  async #store(segment: Segment, blocks: readonly Block[], isDeferred = false): Promise<void> {
    const { content, chain, budgetBytes } = this.#init
    for (const { cid } of blocks) segment.blocks.add(keyOf(cid.multihash.bytes))
    segment.bytes += blocks.reduce((sum, { bytes }) => sum + bytes.byteLength, 0)
    if (chain.keep > 0 && this.#pinnedBytes + this.#leasedBytes() > budgetBytes) await this.#keepBudget()
    // The header comes first, so that it leads to every block of an abandoned segment.
    const [first, ...others] = blocks
    const put = ({ cid, bytes }: Block): Promise<void> =>
      content.put(cid, bytes, segment.lease, { makeRoom: chain.keep === 0, isDeferred })
    await put(first!)
    await Promise.all(others.map(put))
  }

  /** @throws if the segment under way cannot fit into the budget */
  async #keepBudget(): Promise<void> {
    const { budgetBytes } = this.#init
    const segments = await this.#listed()
    const excess = (): number => this.#pinnedBytes + this.#leasedBytes() - budgetBytes
    await this.#pins.evict(oldestOf(segments, excess()))
    await this.#listed()
    while (excess() > 0 && this.#unpinned.length > 0) this.#drop(this.#unpinned.shift()!)
    if (excess() > 0) throw new Error('the epochs exceed content.epoch_share of the quota')
    await this.#discarding
  }

  /** Makes room for a user's content. @returns whether any was made */
  async #evict(): Promise<boolean> {
    if (this.#init.chain.keep === 0 || this.#stopped.signal.aborted) return false
    try {
      const oldest = oldestOf(await this.#listed(), EVICTED_BYTES)
      for (const segment of this.#unpinned.filter(({ root }) => oldest.some((pin) => pin.root.equals(root))))
        this.#release(segment)
      await this.#pins.evict(oldest)
      if (oldest.length > 0) return true
    } catch (error) {
      this.#init.log.warn('pinned epochs could not make room', { reason: messageOf(error) })
    }
    if (this.#segment === undefined && this.#unpinned.length === 0) return false
    this.#abandon()
    for (const segment of this.#unpinned.splice(0)) this.#drop(segment)
    await this.#discarding
    return true
  }

  async #listed(): Promise<SegmentPin[]> {
    const segments = await this.#pins.list()
    // A segment that is still leased is counted with the leases, and not a second time here.
    const isLeased = ({ root }: SegmentPin): boolean => this.#unpinned.some((one) => root.equals(one.root))
    this.#pinnedBytes = bytesOf(segments.filter((pin) => !isLeased(pin)))
    return segments
  }

  #leasedBytes(): number {
    return this.#unpinned.reduce((sum, { bytes }) => sum + bytes, this.#segment?.bytes ?? 0)
  }

  #abandon(): void {
    if (this.#segment !== undefined) this.#drop(this.#segment)
    this.#segment = undefined
  }

  /** Deletes the blocks of a segment, except those that a pin holds. */
  #drop({ lease, root, headers }: Segment): void {
    lease.release()
    this.#inBackground(() => this.#init.content.local.discard(root === undefined ? headers : [root]))
  }

  #unpinnedHere(root: CID): void {
    if (root.code !== DAG_CBOR) return
    const { content } = this.#init
    this.#inBackground(async () => {
      if (isSegmentRoot(await content.stored(root))) await content.local.discard([root])
    })
  }

  #inBackground(work: () => Promise<void>): void {
    if (this.#stopped.signal.aborted) return
    this.#discarding = this.#discarding.then(work).catch((error: unknown) => {
      this.#init.log.debug('the blocks of old epochs are left to the next gc', { reason: messageOf(error) })
    })
  }

  #completed(segment: Segment): void {
    this.#segment = undefined
    this.#unpinned.push(segment)
    if (this.#unpinned.length > MAX_UNPINNED) this.#drop(this.#unpinned.shift()!)
    this.#isTrimDue = true
    // A node that is catching up completes segments quickly, and delaying each one would queue too many.
    if (this.#isSpreading) return void this.#pinning.runNow()
    this.#isSpreading = true
    this.#pinning.wake(Math.random() * (this.#init.spreadMs ?? SPREAD_MS))
  }

  #skip(): void {
    this.#abandon()
    this.#next = this.#first()
  }

  async #look(): Promise<void> {
    this.#isSpreading = false
    await this.#pin().catch((error: unknown) =>
      this.#init.log.debug('epochs are not pinned yet', { reason: messageOf(error) }),
    )
  }

  async #pin(): Promise<void> {
    const { cell, agreed } = this.#init
    for (const segment of this.#unpinned) {
      if (agreed.nameOf(segment.root!.toString()) === undefined) {
        if (cell.isLeader && !segment.wasPinned) await this.#pins.add(segment.root!, segment)
        else if (!segment.wasPinned) continue
      }
      segment.wasPinned = true
      // The blocks are kept for one more segment, while the holders take them over.
      if (segment.to <= this.#back(SEGMENT_EPOCHS)) this.#release(segment)
    }
    if (this.#isTrimDue) await this.#trim()
  }

  #release(segment: Segment): void {
    if (!this.#unpinned.includes(segment)) return
    this.#unpinned = this.#unpinned.filter((one) => one !== segment)
    if (this.#init.agreed.nameOf(segment.root!.toString()) === undefined) return this.#drop(segment)
    segment.lease.release()
    this.#pinnedBytes += segment.bytes
  }

  /** Unpins the segments that are older than the epochs that are kept, and deletes copies that others hold. */
  async #trim(): Promise<void> {
    const { chain, cell, content } = this.#init
    const segments = await this.#listed()
    const spare = segments.filter(({ to, bytes }) => bytes === undefined && to < this.#back(SPARE_COPY_EPOCHS))
    await content.local.discard(spare.map(({ root }) => root))
    if (cell.isLeader && chain.keep > 0)
      await this.#pins.remove(segments.filter(({ to }) => to < this.#back(chain.keep)))
    this.#isTrimDue = false
  }
}
