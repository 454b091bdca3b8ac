import { setImmediate as nextTurn } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import type {
  Applied,
  CommittedEntry,
  Configuration,
  SnapshotMeta,
  StateMachine,
} from '../../../../consensus/raft/index.ts'
import {
  applyEntries,
  configurationOf,
  decidesAccess,
  DIVIDER,
  get,
  initialState,
  isAtUnfoldedMark,
  isRootCheap,
  layered,
  root,
  stateOf,
  withoutAnnex,
  type Batch,
  type CommandTable,
  type Halt,
  type Mark,
  type State,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import type { CodedError } from '../../../../protocols/shared/errors.ts'
import type { SnapshotBlocks } from './block-store.ts'
import { haltOf } from './divergence.ts'
import { hasSpare, readSnapshot } from '../recovery/restore.ts'
import { WriteBehind } from '../log/write-behind.ts'
import type { StateStore } from './state-store.ts'

export type Changes = ReadonlyMap<string, Uint8Array | null>

/** A long run of entries is applied in slices of this size, between which memory and the event loop are relieved. */
const SLICE = { entries: 256, bytes: 131_072, changes: 4096, ms: 20 }
/** The annex with the users' keys, the pins, and the records that every command changes. None decides who has access. */
const MINOR_KEY = /^(~|session|pin\/|seat-pins\/|meta\/(applied|sessions|pins)$)/
/** The log stores its commit index with the next entry, so only a checkpoint shows the last pin after a crash without a quorum. */
const PIN_KEY = /^pin\//
const ATTESTED_KEY = 'meta/attested'

/** The cell's state machine. The state lives on disk, and its latest changes are written there lazily. */
export class CellMachine implements StateMachine {
  readonly #store: StateStore
  readonly #writer: WriteBehind
  readonly #blocks: SnapshotBlocks
  readonly #onChanges: (changes: Changes) => void
  readonly #onReplaced: () => void
  readonly #onDiverged: (message: string) => Promise<CodedError | undefined>
  readonly #commands: CommandTable | undefined
  #state: State
  #attested: Mark | undefined
  /** The checkpoint that folds the newest unfolded mark. */
  #marking: Promise<void> | undefined
  #isInstalling = false

  private constructor(init: MachineInit, state: State) {
    this.#store = init.state
    this.#writer = new WriteBehind(init.state)
    this.#blocks = init.blocks
    this.#onChanges = init.onChanges
    this.#onReplaced = init.onReplaced
    this.#onDiverged = init.onDiverged ?? (async () => undefined)
    this.#commands = init.commands
    this.#state = { ...state, tree: layered(state.tree) }
  }

  /** @throws {CodedError} E_CELL_STATE_CORRUPT, E_STATE_FORMAT */
  static async open(init: MachineInit): Promise<CellMachine> {
    const { tree } = init.state
    return new CellMachine(init, tree === undefined ? initialState() : stateOf(tree))
  }

  get tree(): Tree {
    return this.#state.tree
  }

  get applied(): number {
    return this.#state.applied.index
  }

  get configuration(): Configuration {
    return configurationOf(this.#state.tree)
  }

  /** The newest index at which all members compare their states, and whose root is known here; 0 before the first. */
  get markedIndex(): number {
    return this.#mark?.index ?? 0
  }

  /** The state root at `markedIndex`, which must be the same on all members. */
  markedRoot(): Uint8Array {
    return root(this.#mark!.tree).bytes
  }

  get #mark(): Mark | undefined {
    return this.#state.marks.findLast(({ isUnfolded }) => !isUnfolded)
  }

  /** The state of the last attestation whose root is known here; undefined if this process did not apply its entry. */
  get attested(): Mark | undefined {
    return this.#attested
  }

  /** Like `attested`, but it does not wait for the fold, so nobody may ask for its root. */
  get newestAttested(): Mark | undefined {
    return this.#state.attested
  }

  /** Returns the present state or a later one, whose root can be asked for without holding up the event loop. */
  async folded(): Promise<Mark> {
    if (isRootCheap(this.tree)) return { index: this.applied, tree: this.tree }
    await this.#writer.settled()
    return { index: this.#store.applied, tree: this.#store.tree! }
  }

  async apply(
    committed: readonly CommittedEntry[],
    configured: ReadonlyMap<number, Configuration>,
    storeCommit?: () => Promise<void>,
  ): Promise<readonly Applied[]> {
    const applied: Applied[] = []
    let began = performance.now()
    while (applied.length < committed.length) {
      if (performance.now() - began > SLICE.ms) began = await nextTurn().then(() => performance.now())
      const slice = sliceFrom(committed, applied.length)
      const start = { ...this.#state, tree: this.#store.held(this.#state.tree) }
      const batch = applyEntries(start, slice, configured, this.#commands, SLICE.changes)
      // A command may have caught the error of a failed read, and its result would then be wrong.
      this.#store.throwIfFailed()
      if (batch.halt !== undefined) throw await this.#halted(batch, batch.halt, slice[batch.applied.length]!)
      if (batch.applied.length > 0) await this.#take(batch)
      if (batch.changes.keys().some((key) => !key.startsWith(DIVIDER) && decidesAccess(key))) await storeCommit?.()
      applied.push(...batch.applied)
      if (batch.awaits === 'core') await this.#store.foldCore(this.#state.tree)
      if (batch.awaits === 'marks') await this.#marking
    }
    return applied
  }

  async #take({ state, changes }: Batch): Promise<void> {
    this.#state = state
    if (state.attested?.isUnfolded === undefined) this.#attested = state.attested
    const marked = isAtUnfoldedMark(state) && this.#foldMark(state)
    const room = this.#writer.push(
      state,
      changes.size,
      changes.keys().every((key) => MINOR_KEY.test(key)),
      !changes.keys().some((key) => PIN_KEY.test(key)),
    )
    this.#onChanges(changes)
    await Promise.all([room, marked])
  }

  /** Folds a mark while later entries are applied. @returns the fold before this one, which entries must wait for */
  #foldMark({ tree, applied: { index }, attested }: State): Promise<void> | undefined {
    const before = this.#marking
    this.#marking = this.#store.save(tree, index).then(() => {
      const mark = { index, tree: withoutAnnex(tree) }
      const folded = (one: Mark): Mark => (one.index === index ? mark : one)
      const state = this.#state
      this.#state = { ...state, marks: state.marks.map(folded), attested: state.attested && folded(state.attested) }
      if (attested?.index !== index || index < (this.#attested?.index ?? 0)) return
      this.#attested = mark
      this.#onChanges(new Map([[ATTESTED_KEY, get(state.tree, ATTESTED_KEY) ?? null]]))
    })
    // The failure is thrown to whoever waits next.
    this.#marking.catch(() => undefined)
    return before
  }

  async #settled(): Promise<void> {
    await Promise.all([this.#writer.settled(), this.#marking])
  }

  /** Keeps the entries before the halt. If the divergence marker is removed, the node resumes past the checkpoint. */
  async #halted(batch: Batch, halt: Halt, entry: CommittedEntry): Promise<CodedError> {
    const error = haltOf(halt, entry, batch.state.marks)
    const told = halt === 'E_STATE_DIVERGED' ? await this.#onDiverged(error.message) : undefined
    if (batch.applied.length > 0) await this.#take(batch)
    await this.#settled()
    return told ?? error
  }

  async snapshot(): Promise<{ index: number; root: Uint8Array }> {
    const { tree, applied } = this.#state
    await this.#keep(tree, applied.index)
    return { index: applied.index, root: root(tree).bytes }
  }

  /** Ties the latest view to the latest checkpoint, so that an idle cell does not keep the checkpoint before it on disk. */
  async renewView(): Promise<void> {
    await this.#settled()
    // During an install, the latest checkpoint is that of another tree.
    if (this.#isInstalling) return
    this.#state = { ...this.#state, tree: this.#store.held(this.#state.tree) }
    this.#onChanges(new Map())
  }

  async install({ index, root: bytes }: SnapshotMeta): Promise<void> {
    await this.#settled()
    const state = await readSnapshot({ index, root: CID.decode(bytes) }, { state: this.#store, blocks: this.#blocks })
    this.#isInstalling = true
    await this.#keep(state.tree, index)
    this.#isInstalling = false
    this.#state = { ...state, tree: layered(this.#store.held(state.tree)) }
    this.#attested = undefined
    this.#onReplaced()
  }

  /**
   * Resolves when all applied changes are written.
   *
   * @throws the error of a failed write
   */
  async close(): Promise<void> {
    await this.#settled()
  }

  async #keep(tree: Tree, index: number): Promise<void> {
    await this.#store.save(tree, index, { isSnapshot: true })
    const isCopied = hasSpare(tree) && (await this.#blocks.copy(tree, index))
    await this.#store.recordVersion()
    if (!isCopied) await this.#blocks.clear()
  }
}

function sliceFrom(entries: readonly CommittedEntry[], from: number): CommittedEntry[] {
  const end = Math.min(entries.length, from + SLICE.entries)
  let to = from
  for (let bytes = 0; to < end && bytes < SLICE.bytes; to++) bytes += entries[to]!.data.byteLength
  return entries.slice(from, to)
}

export interface MachineInit {
  /** The cell's commands. The default is the core commands, without those of features. */
  commands?: CommandTable
  state: StateStore
  blocks: SnapshotBlocks
  /** Called after each turn with the changed keys and their values. A deleted key has the value null. */
  onChanges: (changes: Changes) => void
  /** Called when a snapshot has replaced the state. Any key may have changed or been deleted. */
  onReplaced: () => void
  /**
   * Must record the divergence durably.
   *
   * @returns the error to stop with
   */
  onDiverged?: (message: string) => Promise<CodedError>
}
