import type {
  CommittedEntry,
  Configuration,
  EngineEffects,
  Entry,
  HardState,
  OutMessage,
  SnapshotMeta,
} from '../../wasm/raft/types.ts'
import type { Applied, LogStart, LogWrite, StateMachine } from './ports.ts'

/** Several readies (batches of engine output) merged into one write. This is the group commit. */
export interface Flush {
  /** The number of the last ready. */
  readonly number: number
  /** Undefined if nothing has to be written. */
  readonly write: LogWrite | undefined
  /** These messages may be sent only when the write is durable. */
  readonly messages: readonly OutMessage[]
  /** A leader's snapshot, which is installed once it is durable. */
  readonly install: SnapshotMeta | undefined
  /** A local snapshot, which is offered to other members once it is durable. */
  readonly own: SnapshotMeta | undefined
}

type Ready = Pick<EngineEffects, 'number' | 'entries' | 'hardState' | 'snapshot' | 'persistedMessages'>

/** Collects what a member must persist, in the order in which the engine produced it. */
export class WriteQueue {
  #number = 0
  #entries: Entry[] = []
  #hardState: HardState | undefined
  #install: SnapshotMeta | undefined
  #own: SnapshotMeta | undefined
  /** The index of the newest snapshot so far. An older local snapshot is ignored. */
  #newest: number
  #messages: OutMessage[] = []
  #isCommitDue = false
  #durable: Pick<HardState, 'term' | 'vote'>

  constructor({ hardState, snapshot }: Pick<LogStart, 'hardState' | 'snapshot'>) {
    this.#newest = snapshot.index
    this.#durable = hardState
  }

  get isEmpty(): boolean {
    return this.#number === 0 && this.#own === undefined && !this.#isCommitDue
  }

  push(ready: Ready): void {
    this.#hardState = ready.hardState ?? this.#hardState
    if (ready.number === 0) return
    this.#number = ready.number
    if (ready.snapshot !== undefined) {
      this.#install = ready.snapshot
      this.#newest = ready.snapshot.index
      this.#own = undefined
      this.#entries = []
    }
    const first = ready.entries[0]
    if (first !== undefined) {
      this.#entries = this.#entries.filter(({ index }) => index < first.index)
      this.#entries.push(...ready.entries)
    }
    this.#messages.push(...ready.persistedMessages)
  }

  /** Queues a local snapshot, which replaces the log up to its index and belongs to no ready. */
  pushOwnSnapshot(meta: SnapshotMeta): void {
    if (meta.index <= this.#newest) return
    this.#newest = meta.index
    this.#own = meta
  }

  /** Has the next flush write the commit index, even if nothing else has changed. */
  pushCommit(): void {
    this.#isCommitDue = this.#hardState !== undefined
  }

  /** Empties the queue into one flush. */
  take(): Flush {
    const flush = {
      number: this.#number,
      write: this.#write(),
      messages: this.#messages,
      install: this.#install,
      own: this.#own,
    }
    if (flush.write !== undefined) this.#hardState = undefined
    this.#isCommitDue = false
    this.#number = 0
    this.#entries = []
    this.#install = undefined
    this.#own = undefined
    this.#messages = []
    return flush
  }

  // Raft tolerates losing the commit index in a crash, so it is written only with other changes, or on request.
  #write(): LogWrite | undefined {
    const { term, vote } = this.#hardState ?? this.#durable
    const isVoteNew = term !== this.#durable.term || vote !== this.#durable.vote
    const snapshot = this.#install ?? this.#own
    if (this.#entries.length === 0 && snapshot === undefined && !isVoteNew && !this.#isCommitDue) return undefined
    this.#durable = { term, vote }
    return { entries: this.#entries, hardState: this.#hardState, snapshot }
  }
}

/** The entries for one turn of the state machine, or a leader's snapshot that replaces the state. */
type Work =
  | { readonly entries: CommittedEntry[]; readonly configured: Map<number, Configuration> }
  | { readonly install: SnapshotMeta }

/** Batches of entries are merged into one turn up to this size. */
const MAX_TURN = 4096

/** Feeds the state machine in the order of the log, one turn at a time. */
export class ApplyQueue {
  #work: Work[] = []
  #busy = false

  get isReady(): boolean {
    return !this.#busy && this.#work.length > 0
  }

  push(entries: readonly CommittedEntry[], configured: ReadonlyMap<number, Configuration>): void {
    if (entries.length === 0) return
    const last = this.#work.at(-1)
    if (last !== undefined && 'entries' in last && last.entries.length + entries.length <= MAX_TURN) {
      last.entries.push(...entries)
      for (const [index, configuration] of configured) last.configured.set(index, configuration)
    } else {
      this.#work.push({ entries: [...entries], configured: new Map(configured) })
    }
  }

  /** Queues a snapshot and drops the queued entries, because the snapshot includes them. */
  pushInstall(install: SnapshotMeta): void {
    this.#work = [{ install }]
  }

  /**
   * Runs the next turn.
   *
   * @returns the results, and the term of the last entry
   */
  async turn(
    machine: StateMachine,
    storeCommit?: () => Promise<void>,
  ): Promise<{ applied: readonly Applied[]; term: number }> {
    const work = this.#work.shift()!
    this.#busy = true
    try {
      if ('entries' in work) {
        const applied = await machine.apply(work.entries, work.configured, storeCommit)
        return { applied, term: work.entries.at(-1)!.term }
      }
      await machine.install(work.install)
      return { applied: [], term: work.install.term }
    } finally {
      this.#busy = false
    }
  }
}
