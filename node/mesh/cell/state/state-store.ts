import { setImmediate as nextTurn } from 'node:timers/promises'
import type { CID } from 'multiformats/cid'
import { z } from 'zod'
import {
  decodeLinks,
  DIVIDER_LAYER,
  folding,
  stateOf,
  TreeBuilder,
  unstoredBytes,
  withHold,
  type Link,
  type NodeRef,
  type Tree,
  type TreeEntry,
  type TreeNode,
} from '../../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { collectGarbage } from '../../../base/host/heap.ts'
import { setVersion, type DatabaseOptions } from '../../../base/storage/database.ts'
import { BlockIndex } from './block-index.ts'
import { KEPT_SNAPSHOTS } from './block-store.ts'
import { Intake, type IntakePorts } from '../members/intake.ts'
import { damagedState, NodeStore, type NodeStoreInit, type Part } from './node-store.ts'
import { ViewHolds, type Period } from './view-holds.ts'

/** The data version of a store that keeps the state as a tree. */
const STATE_VERSION = 2
/** The store writes batches of a megabyte, so it takes a larger write buffer. */
export const STATE_DATABASE: Partial<DatabaseOptions> = {
  newestVersion: STATE_VERSION,
  migrations: 'cell state',
  level: { writeBufferSize: 4 << 20 },
}
const HEAD_KEY = 'head'
const DAMAGE = new Set(['E_STORAGE_CORRUPT', 'E_TREE_ENTRY', 'E_FRAME_MALFORMED', 'E_FRAME_SCHEMA'])
/** A sweep takes time in proportion to the entries, so it waits until this much has been written. */
const SWEEP_AFTER = { bytes: 16_777_216, bytesPerEntry: 256 }
/** A state that has shrunk to half is swept without such writes, but not more often than this. */
const SHRUNK_SWEEP_MS = 60_000
/** The index for sending snapshots is dropped when no block has been asked for in this time. */
const SERVED_MS = 60_000
/** The most subtrees of interrupted fetches that are remembered. */
const MAX_PARTS = 65_536
/** The pauses in which a defragmentation waits for readers of old views: before it answers, and then in the background. */
const READER_PAUSES_MS = { before: [0, 250, 1500], after: [2000, 10_000, 60_000, 600_000, 3_600_000] }
const BUILT_AT_ONCE_BYTES = 4_194_304
/** A fold lets other work run after this much, and stores its nodes when they take this much memory. */
const FOLD = { ms: 10, steps: 16, bytes: 3_145_728 }

const bytesOf = (length: number) =>
  z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.byteLength === length)
const whole = z.int().min(0)
const rootSchema = z.strictObject({ index: whole, id: whole, layer: whole, count: whole, digest: bytesOf(32) })
const headSchema = z.strictObject({
  /** The incarnation of the log that this state belongs to. */
  incarnation: bytesOf(16),
  state: rootSchema.nullable(),
  /** Two are kept, because a follower may still be fetching the older one when the newer one is taken. */
  snapshots: z.array(rootSchema),
  /** Snapshots of a leader that have been fetched, and that the state has not reached. */
  offers: z.array(rootSchema),
})
const headCodec = defineCodec('cell state head', 4096, headSchema)
type Head = z.infer<typeof headSchema>
type Root = z.infer<typeof rootSchema>

export type StateStoreInit = NodeStoreInit

/** Keeps the cell's state and its snapshots on disk, as trees that share their nodes (adr/0003-the-state-on-disk.md). */
export class StateStore {
  readonly #init: StateStoreInit
  readonly #nodes: NodeStore
  readonly #holds: ViewHolds
  /** The first sweep that keeps only the core of a checkpoint deletes its top, so later sweeps find the core here. */
  readonly #cores = new WeakMap<NodeRef, Link[]>()
  readonly #closed = new AbortController()
  #head: Head
  /** Writes of the head take turns. */
  #queue: Promise<unknown> = Promise.resolve()
  /** Checkpoints take turns too, each with its fold. */
  #saving: Promise<unknown> = Promise.resolve()
  #sweeping: Promise<void> | undefined
  #swept = { at: -Infinity, entries: 0 }
  #freeing: Promise<void> | undefined
  #fetches = 0
  #parts: NodeRef[] = []
  #served: { roots: Root[]; index: Promise<BlockIndex>; timer: NodeJS.Timeout } | undefined

  private constructor(init: StateStoreInit, incarnation: Uint8Array) {
    this.#init = init
    this.#nodes = new NodeStore(init)
    const record = this.#nodes.meta.getSync(HEAD_KEY)
    this.#head = record ? headCodec.decode(record) : { incarnation, state: null, snapshots: [], offers: [] }
    this.#holds = new ViewHolds(this.#head.state === null ? undefined : this.#nodes.node(this.#head.state))
  }

  /**
   * Opens the store without changing it.
   *
   * @param incarnation - the incarnation of this node's log, for a store that is still empty
   * @throws {CodedError} E_CELL_STATE_CORRUPT, E_STATE_FORMAT
   */
  static async open(init: StateStoreInit, incarnation: Uint8Array): Promise<StateStore> {
    try {
      const store = new StateStore(init, incarnation)
      if (store.tree !== undefined) stateOf(store.tree)
      return store
    } catch (error) {
      throw DAMAGE.has(codeOf(error)) ? damagedState(init.directory, messageOf(error), error) : error
    }
  }

  get incarnation(): Uint8Array {
    return this.#head.incarnation
  }

  get applied(): number {
    return this.#head.state?.index ?? 0
  }

  /** The saved state; undefined before the first save. */
  get tree(): Tree | undefined {
    const { state } = this.#head
    return state === null ? undefined : this.held({ top: this.#nodes.node(state) })
  }

  /** Ties a view to the latest checkpoint. Call it for the latest view before that view is edited. */
  held(tree: Tree): Tree {
    return tree.hold === this.#holds.current ? tree : withHold(tree, this.#holds.current)
  }

  /** @throws the error of the first read that failed */
  throwIfFailed(): void {
    this.#nodes.throwIfFailed()
  }

  /** Call it before the spare copy can go. A release that knows no tree on disk would take this store for empty. */
  recordVersion(): Promise<void> {
    return setVersion(this.#init.database, STATE_VERSION)
  }

  /**
   * Makes the latest view the saved state, atomically and durably. Its stored nodes must be from this store. The view is
   * folded and hashed afterwards, and later views that derive from it share that work.
   */
  async save(tree: Tree, index: number, { isSnapshot = false } = {}): Promise<void> {
    const [steps, period] = [folding(tree, 'all'), this.#holds.end()]
    const saved = this.#saving.then(async () => {
      await this.#fold(steps, period)
      await this.#inTurn(() => this.#write(tree.top!, index, isSnapshot, period))
    })
    this.#saving = saved.catch(() => undefined)
    await saved
    if (this.#fetches === 0) this.#parts = []
    void this.#sweepIfDue()
  }

  /** Folds the core of the latest view. That does not wait for a checkpoint, whose annex may take seconds. */
  foldCore(tree: Tree): Promise<void> {
    return this.#fold(folding(tree, 'core'))
  }

  async #fold(steps: IteratorObject<TreeNode | undefined>, period?: Period): Promise<void> {
    let [began, count] = [performance.now(), 0]
    for (const top of steps) {
      if (++count < FOLD.steps && performance.now() - began < FOLD.ms) continue
      await nextTurn()
      if (unstoredBytes(top) > FOLD.bytes) await this.#inTurn(() => this.#spill(steps, period))
      count = 0
      began = performance.now()
    }
  }

  /** Takes a new step, because another caller may have finished the fold, and no view holds the nodes of a stale one. */
  async #spill(steps: Iterator<TreeNode | undefined, unknown>, period?: Period): Promise<void> {
    const { done, value: top } = steps.next()
    if (done || top === undefined) return
    this.#holds.share(top, period)
    await this.#nodes.write([top])
  }

  async #write(top: TreeNode, index: number, isSnapshot: boolean, period: Period): Promise<void> {
    this.throwIfFailed()
    this.#holds.share(top, period)
    let head = this.#head
    await this.#nodes.write([top], (refOf) => {
      const state = { ...refOf(top), index }
      const snapshots = isSnapshot ? withRoot(head.snapshots, state) : head.snapshots
      head = { ...head, state, snapshots, offers: head.offers.filter((offer) => offer.index > index) }
      return this.#headParts(head)
    })
    this.#head = head
    this.#holds.complete(period, top)
  }

  /** Replaces the state with entries in ascending order, of which only a few are in memory at a time. */
  async replaceAll(index: number, entries: Iterable<TreeEntry>): Promise<void> {
    const builder = new TreeBuilder()
    await this.#unswept(async () => {
      let bytes = 0
      for (const [key, value] of entries) {
        builder.add(key, value)
        bytes += key.length + value.byteLength
        if (bytes < BUILT_AT_ONCE_BYTES) continue
        await this.#inTurn(() => this.#nodes.write(builder.closed()))
        bytes = 0
      }
      await this.save(builder.finish(), index)
    })
  }

  /** Returns a snapshot that was taken or fetched. */
  snapshot(root: CID): Tree | undefined {
    const { snapshots, offers } = this.#head
    const found = [...snapshots, ...offers].find(({ digest }) => Buffer.compare(digest, root.multihash.digest) === 0)
    return found && { top: this.#nodes.node(found) }
  }

  /** Returns a block of a kept snapshot, for another member. */
  async block({ multihash: { digest } }: CID): Promise<Uint8Array | undefined> {
    const served = this.#served
    served?.timer.refresh()
    const found = (await served?.index)?.find(digest)
    if (found !== undefined || served?.roots === this.#head.snapshots) return found?.block
    const roots = this.#head.snapshots
    if (this.#served?.roots !== roots) {
      clearTimeout(this.#served?.timer)
      const timer = setTimeout(() => (this.#served = undefined), SERVED_MS).unref()
      this.#served = { roots, timer, index: BlockIndex.of(this.#nodes, roots, this.#closed.signal) }
    }
    return (await this.#served.index).find(digest)?.block
  }

  /**
   * Stores a leader's snapshot durably, so that it can be installed. Subtrees that are here already are not fetched,
   * including those that an interrupted fetch of this process has brought.
   */
  async receive(index: number, root: CID, fetch: (intake: IntakePorts) => Promise<unknown>): Promise<void> {
    await this.#sweepIfDue()
    await this.#unswept(async () => {
      const local = await BlockIndex.of(this.#nodes, [...rootsOf(this.#head), ...this.#parts], this.#closed.signal)
      const intake = new Intake(this.#nodes, local, root)
      try {
        await fetch({ get: (cid) => intake.get(cid), put: (got) => intake.put(got), links: (got) => intake.links(got) })
      } finally {
        await intake.put([])
        this.#parts = [...this.#parts, ...intake.parts].slice(-MAX_PARTS)
      }
      const fetched = intake.root
      if (fetched === undefined) throw new CodedError('E_TREE_BLOCK', `state tree: the snapshot ${root} is incomplete`)
      await this.#inTurn(async () => {
        const head = { ...this.#head, offers: withRoot(this.#head.offers, { ...fetched, index }) }
        await this.#init.database.batch(this.#headParts(head))
        this.#head = head
      })
      this.#parts = []
    })
  }

  /** Deletes the nodes that neither the state, a snapshot nor a reader's view needs. */
  sweep(): Promise<void> {
    this.#sweeping ??= this.#inBackground(this.#sweep()).finally(() => (this.#sweeping = undefined))
    return this.#sweeping
  }

  /** Forgets the snapshots before `index`, and returns the space of all unneeded nodes to the file system. */
  async defragment(index: number): Promise<void> {
    this.#holds.markOld()
    await this.#inTurn(async () => {
      const head = { ...this.#head, snapshots: this.#head.snapshots.filter((root) => root.index >= index) }
      await this.#init.database.batch(this.#headParts(head))
      this.#head = head
    })
    // The index for sending snapshots keeps the old roots. It is built again if a member asks for a block.
    const served = this.#served
    await served?.index
    if (served !== undefined && served === this.#served) {
      clearTimeout(served.timer)
      this.#served = undefined
    }
    const areGone = await this.#awaitReaders(READER_PAUSES_MS.before)
    await this.#free()
    if (areGone || this.#freeing !== undefined) return
    const later = this.#awaitReaders(READER_PAUSES_MS.after).then(() => this.#free())
    this.#freeing = this.#inBackground(later).finally(() => (this.#freeing = undefined))
  }

  /** @returns whether the old views are gone */
  async #awaitReaders(pausesMs: readonly number[]): Promise<boolean> {
    for (const ms of pausesMs) {
      // Even the first look pauses, because a weak reference keeps its target for the turn in which it was read.
      await sleep(ms, this.#closed.signal)
      collectGarbage()
      if (!this.#holds.hasOld) return true
    }
    return false
  }

  async #free(): Promise<void> {
    await this.#sweeping
    await this.sweep()
    this.throwIfFailed()
    await this.#init.database.compactAll()
  }

  /** Ends the work in the background. The caller closes the database afterwards. */
  async close(): Promise<void> {
    this.#closed.abort(new CodedError('E_STORAGE_CLOSED', 'the database is closed'))
    clearTimeout(this.#served?.timer)
    await Promise.all([this.#sweeping, this.#freeing, this.#saving, this.#queue])
  }

  #headParts(head: Head): Part[] {
    return [{ sublevel: this.#nodes.meta, writes: [{ type: 'put', key: HEAD_KEY, value: headCodec.encode(head) }] }]
  }

  #inTurn<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#queue.then(work)
    this.#queue = done.catch(() => undefined)
    return done
  }

  /** No sweep begins while `work` writes nodes that no root reaches yet. */
  async #unswept(work: () => Promise<void>): Promise<void> {
    this.#fetches++
    try {
      await work()
    } finally {
      this.#fetches--
    }
  }

  async #sweepIfDue(): Promise<void> {
    const entries = mostEntries(rootsOf(this.#head))
    this.#swept.entries = Math.max(this.#swept.entries, entries)
    const hasShrunk = 2 * entries < this.#swept.entries && performance.now() - this.#swept.at > SHRUNK_SWEEP_MS
    const dueBytes = Math.max(SWEEP_AFTER.bytes, entries * SWEEP_AFTER.bytesPerEntry)
    if (hasShrunk || this.#nodes.unsweptBytes >= dueBytes) await this.sweep()
  }

  async #sweep(): Promise<void> {
    // Between two turns no save is half written. Later saves use only nodes that these roots reach, and new ones.
    const start = await this.#inTurn(() => {
      if (this.#fetches > 0 || this.#closed.signal.aborted) return undefined
      const viewed = this.#holds.held().flatMap(({ top, isWhole }) => (isWhole ? top : this.#coreOf(top)))
      const roots = [...rootsOf(this.#head), ...this.#parts, ...(this.#served?.roots ?? []), ...viewed]
      this.#nodes.unsweptBytes = 0
      this.#swept = { at: performance.now(), entries: mostEntries(roots) }
      return { roots, limit: this.#nodes.nextId }
    })
    if (start !== undefined) await this.#nodes.sweep(start.roots, start.limit, this.#closed.signal)
  }

  #coreOf(top: NodeRef): (NodeRef | Link)[] {
    if (top.layer !== DIVIDER_LAYER) return [top]
    let core = this.#cores.get(top)
    if (core === undefined) {
      const [link] = decodeLinks(this.#nodes.links(top.id))
      this.#cores.set(top, (core = link === undefined ? [] : [link]))
    }
    return core
  }

  async #inBackground(work: Promise<void>): Promise<void> {
    try {
      await work
    } catch (error) {
      if (this.#closed.signal.aborted) return
      const isDamage = DAMAGE.has(codeOf(error))
      this.#nodes.fail(isDamage ? damagedState(this.#init.directory, messageOf(error), error) : (error as CodedError))
    }
  }
}

function rootsOf({ state, snapshots, offers }: Head): Root[] {
  return [...(state === null ? [] : [state]), ...snapshots, ...offers]
}

function mostEntries(roots: readonly { count: number }[]): number {
  return roots.reduce((most, { count }) => Math.max(most, count), 0)
}

function withRoot(roots: readonly Root[], root: Root): Root[] {
  return [...roots.filter(({ index }) => index !== root.index), root].slice(-KEPT_SNAPSHOTS)
}
