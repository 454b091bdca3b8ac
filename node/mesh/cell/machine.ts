import { CID } from 'multiformats/cid'
import type {
  Applied,
  CommittedEntry,
  Configuration,
  SnapshotMeta,
  StateMachine,
} from '../../../consensus/raft/index.ts'
import {
  applyEntries,
  blocks,
  configurationOf,
  entries,
  initialState,
  load,
  root,
  stateOf,
  type Batch,
  type Block,
  type CommandTable,
  type Halt,
  type Mark,
  type State,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { keyOf } from '../../../protocols/shared/key-of.ts'
import { isBroken, type SnapshotBlocks } from './block-store.ts'
import { haltOf } from './divergence.ts'
import { REJOIN_HINT } from './log-records.ts'
import { WriteBehind, type Changes } from './write-behind.ts'
import type { StateStore } from './state-store.ts'

export type { Changes }

/** Snapshot blocks are written in batches of about this size. */
const BATCH_BYTES = 1_048_576
/** The longest time for which a fetched snapshot is protected from sweeps while it waits to be installed. */
const OFFER_MS = 600_000

/** The cell's state machine. The state lives in memory, is mirrored to disk lazily, and is snapshotted as blocks. */
export class CellMachine implements StateMachine {
  readonly #store: StateStore
  readonly #mirror: WriteBehind
  readonly #blocks: SnapshotBlocks
  readonly #onChanges: (changes: Changes) => void
  readonly #onReplaced: () => void
  readonly #onDiverged: (message: string) => Promise<CodedError | undefined>
  readonly #commands: CommandTable | undefined
  #state: State
  /** A leader's snapshot that has been fetched and waits to be installed. */
  #offer: { readonly index: number; readonly release: () => void; readonly timer: NodeJS.Timeout } | undefined

  private constructor(init: MachineInit, state: State) {
    this.#store = init.state
    this.#mirror = new WriteBehind(init.state)
    this.#blocks = init.blocks
    this.#onChanges = init.onChanges
    this.#onReplaced = init.onReplaced
    this.#onDiverged = init.onDiverged ?? (async () => undefined)
    this.#commands = init.commands
    this.#state = state
  }

  /** @throws {CodedError} E_CELL_STATE_CORRUPT, E_STATE_FORMAT */
  static async open(init: MachineInit): Promise<CellMachine> {
    const { state } = init
    if (state.applied === 0) return new CellMachine(init, initialState())
    return new CellMachine(init, stateOf(await state.tree()))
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

  /** The newest index at which all members compare their states; 0 before the first. */
  get markedIndex(): number {
    return this.#state.marks.at(-1)?.index ?? 0
  }

  /** The state root at `markedIndex`, which must be the same on all members. */
  markedRoot(): Uint8Array {
    return root(this.#state.marks.at(-1)!.tree).bytes
  }

  /** The state that the last attestation refers to; undefined if this process did not apply its entry. */
  get attested(): Mark | undefined {
    return this.#state.attested
  }

  async apply(
    committed: readonly CommittedEntry[],
    configured: ReadonlyMap<number, Configuration>,
  ): Promise<readonly Applied[]> {
    const batch = applyEntries(this.#state, committed, configured, this.#commands)
    if (batch.halt !== undefined) throw await this.#halted(batch, batch.halt, committed[batch.applied.length]!)
    await this.#take(batch)
    this.#onChanges(batch.changes)
    return batch.applied
  }

  async #take({ state, changes }: Batch): Promise<void> {
    const { tree, applied } = state
    // No entry writes the initial state, so the first write to the mirror includes the whole tree.
    await this.#mirror.push(applied.index, this.#mirror.isEmpty ? entries(tree) : changes)
    this.#state = state
  }

  /** Keeps the entries before the halt. If the divergence marker is removed, the node resumes past the checkpoint. */
  async #halted(batch: Batch, halt: Halt, entry: CommittedEntry): Promise<CodedError> {
    const error = haltOf(halt, entry, batch.state.marks)
    const told = halt === 'E_STATE_DIVERGED' ? await this.#onDiverged(error.message) : undefined
    if (batch.applied.length > 0) {
      await this.#take(batch)
      this.#onChanges(batch.changes)
    }
    await this.#mirror.settled()
    return told ?? error
  }

  async snapshot(): Promise<{ index: number; root: Uint8Array }> {
    const { tree, applied } = this.#state
    const { index } = applied
    this.#settleOffer(index)
    await this.#mirror.settled()
    await this.#store.flush()
    await this.#keep(tree, index)
    try {
      await this.#blocks.sweep()
    } catch (error) {
      if (!isBroken(error)) throw error
      // Drop the damaged older snapshot. The blocks that it shares with the new one are written again.
      await this.#keep(tree, index, 1)
      await this.#blocks.sweep()
    }
    return { index, root: root(tree).bytes }
  }

  /**
   * Protects a fetched snapshot from sweeps until it is installed, overtaken by the state, or replaced by another. The
   * engine does not report that it has refused a snapshot, so the hold also ends after `heldMs`.
   */
  offered(index: number, release: () => void, heldMs = OFFER_MS): void {
    this.#endOffer()
    this.#offer = { index, release, timer: setTimeout(() => this.#endOffer(), heldMs).unref() }
  }

  #settleOffer(applied: number): void {
    if (this.#offer !== undefined && this.#offer.index <= applied) this.#endOffer()
  }

  #endOffer(): void {
    clearTimeout(this.#offer?.timer)
    this.#offer?.release()
    this.#offer = undefined
  }

  async install(meta: SnapshotMeta): Promise<void> {
    const release = await this.#blocks.hold()
    try {
      await this.#install(meta)
    } finally {
      release()
    }
    this.#settleOffer(meta.index)
  }

  async #install({ index, root: bytes }: SnapshotMeta): Promise<void> {
    const cid = CID.decode(bytes)
    // Both states are in memory until the new one is stored, so they share the blocks that have not changed.
    const held = new Map(blocks(this.#state.tree).map((block) => [keyOf(block.cid.bytes), block.bytes]))
    const tree = await load(cid, async (link) => {
      const stored = (await this.#blocks.get(link)) ?? missing(link)
      return held.get(keyOf(link.bytes)) ?? stored
    }).catch(unlessBroken)
    const state = stateOf(tree)
    if (state.applied.index !== index) {
      throw new CodedError('E_STATE_DIVERGED', `the snapshot of index ${index} holds a state of ${state.applied.index}`)
    }
    await this.#mirror.settled()
    await this.#store.replaceAll(index, entries(tree))
    await this.#blocks.keep({ index, root: cid })
    this.#state = state
    this.#onReplaced()
  }

  /**
   * Resolves when all applied changes are written.
   *
   * @throws the error of a failed write
   */
  async close(): Promise<void> {
    await this.#mirror.settled()
  }

  async #keep(tree: Tree, index: number, most?: 1): Promise<void> {
    const release = await this.#blocks.hold()
    try {
      await this.#write(tree)
      await this.#blocks.keep({ index, root: root(tree) }, most)
    } finally {
      release()
    }
  }

  /** Writes the tree's blocks, except those that a kept snapshot already has. */
  async #write(tree: Tree): Promise<void> {
    let batch: Block[] = []
    let bytes = 0
    for (const block of blocks(tree, await this.#blocks.known())) {
      batch.push(block)
      bytes += block.bytes.byteLength
      if (bytes < BATCH_BYTES) continue
      await this.#blocks.put(batch)
      batch = []
      bytes = 0
    }
    if (batch.length > 0) await this.#blocks.put(batch)
  }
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

function missing(cid: CID): never {
  throw new CodedError('E_CELL_BLOCK_MISSING', `block ${cid.toString()} of a snapshot is not here`)
}

/** The log depends on this snapshot and the local state is older, so the node cannot continue under its Raft id. */
function unlessBroken(error: unknown): never {
  if (!isBroken(error)) throw error
  throw new CodedError(codeOf(error), `the state of the cell cannot be read here: ${messageOf(error)}`, {
    hint: REJOIN_HINT,
    cause: error,
  })
}
