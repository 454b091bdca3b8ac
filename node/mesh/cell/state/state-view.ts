import type { FeatureRequest, Mark, Tree } from '../../../../consensus/cell-state/index.ts'
import type { Cell } from '../../../../consensus/raft/index.ts'
import type { Commands, Request } from '../commands.ts'
import { Contact } from './contact.ts'
import type { CellMachine } from './machine.ts'
import type { CellState } from '../types.ts'
import { READ_TIMEOUT_MS } from '../members/waiting.ts'

export interface StateViewInit {
  machine: () => CellMachine
  /** Undefined while this node has no raft id. */
  cell: () => Cell | undefined
  /** @throws {CodedError} if this node is not taking part in its cell */
  running: () => { cell: Cell; commands: Commands }
  founding: () => Promise<void> | undefined
  /** Present for a moment after the first start of a new member, so that its first command need not fail. */
  joining?: () => Promise<void> | undefined
}

/** The agreed state as other services of the node see it. */
export class StateView implements CellState {
  readonly #init: StateViewInit
  readonly #listeners = new Set<Listener>()
  readonly #contact = new Contact({ cell: () => this.#init.cell(), read: () => this.read() })

  constructor(init: StateViewInit) {
    this.#init = init
  }

  get tree(): Tree {
    return this.#init.machine().tree
  }

  get applied(): number {
    return this.#init.machine().applied
  }

  get isLeader(): boolean {
    return this.#init.cell()?.status.role === 'leader'
  }

  get leadership(): { term: number; leader: number } {
    return this.#init.cell()?.status ?? { term: 0, leader: 0 }
  }

  /** The state that the cell's last attestation refers to, if it was applied on this node. */
  get attested(): Mark | undefined {
    return this.#init.machine().attested
  }

  get newestAttested(): Mark | undefined {
    return this.#init.machine().newestAttested
  }

  folded(): Promise<Mark> {
    return this.#init.machine().folded()
  }

  get #joining(): Promise<void> | undefined {
    return this.#init.joining?.()
  }

  async read(): Promise<void> {
    if (this.#joining) await this.#joining
    await this.#init.running().cell.read(READ_TIMEOUT_MS)
    // A new cell answers reads before its founder is a member, and callers would find nobody to place work on.
    await this.#init.founding()
  }

  get lacksLeader(): boolean {
    return this.#contact.lacksLeader
  }

  requireCurrent(): Promise<void> | undefined {
    return this.#contact.require()
  }

  async submit(request: Request | FeatureRequest): Promise<unknown> {
    if (this.#joining) await this.#joining
    return this.#init.running().commands.submit(request)
  }

  async requireKnown(type: string): Promise<void> {
    if (this.#joining) await this.#joining
    await this.#init.running().commands.requireKnown(type)
  }

  subscribe(onChanged: Listener['onChanged'], onReplaced: () => void, hearsAnnex = false): () => void {
    const listener = { onChanged, onReplaced, hearsAnnex }
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  tell(core: readonly string[], all: readonly string[]): void {
    for (const { onChanged, hearsAnnex } of this.#listeners) onChanged(hearsAnnex ? all : core)
  }

  tellReplaced(): void {
    for (const { onReplaced } of this.#listeners) onReplaced()
  }
}

interface Listener {
  onChanged: (keys: readonly string[]) => void
  onReplaced: () => void
  hearsAnnex: boolean
}
