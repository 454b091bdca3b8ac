import { backlogOf, type State } from '../../../../consensus/cell-state/index.ts'
import { Pause } from '../../../../protocols/shared/pause.ts'
import { memoryLimit } from '../../../base/host/memory.ts'
import type { StateStore } from '../state/state-store.ts'

/** Changes within this time are written together, because each checkpoint hashes and writes whole blocks. */
const PACE_MS = 1000
/**
 * A checkpoint writes some fifty times the size of a small put. So `after` this many checkpoints in a short time,
 * or while each pace brings a `burst` of changes, minor changes wait this many paces, or until this many keys have changed.
 */
const TRICKLE = { after: 8, burst: 256, paces: 30, changes: 131_072 }
/** Above this much memory in unwritten nodes a checkpoint begins at once, and above twice as much entries wait. */
const UNWRITTEN_BYTES = 12_582_912
/**
 * Recent values may take more, because the more a fold has, the more of them share a leaf. They get this share of the
 * memory, within these bounds.
 */
const RECENT = { share: 1 / 64, leastBytes: 25_165_824, mostBytes: 67_108_864 }
/** The unwritten nodes are measured each time that this many keys have changed. */
const MEASURED_EVERY = 256

/**
 * Writes checkpoints of the state lazily. This is safe because an entry is durable in the log before it is applied, so
 * unwritten changes are applied again after a crash.
 */
export class WriteBehind {
  readonly #store: Pick<StateStore, 'save'>
  #waiting: State | undefined
  #writing: Promise<void> | undefined
  #pushed = 0
  #unmeasured = 0
  #isDue = false
  /** The number of unwritten changes, or Infinity if one of them is not minor. */
  #minorChanges = 0
  #mayTrickle = true
  /** Rises with each checkpoint, and falls by one in the time that a trickle may wait. */
  #recent = { count: 0, at: 0 }
  readonly #paceMs: number
  /** The callers that wait in `settled`. While there are any, writes are not delayed. */
  #settling: { readonly upTo: number; readonly resolve: () => void }[] = []
  readonly #pause = new Pause()
  readonly #recentBytes = Math.min(RECENT.mostBytes, Math.max(RECENT.leastBytes, RECENT.share * memoryLimit()))
  #failure: { cause: unknown } | undefined

  constructor(store: Pick<StateStore, 'save'>, paceMs = PACE_MS) {
    this.#paceMs = paceMs
    this.#store = store
  }

  /**
   * Resolves when there is room for more changes.
   *
   * @param changed - the number of keys that differ from the previous state
   * @param isMinor - a node that restarts may do without these changes until it has read its log
   * @param mayTrickle - if false, these minor changes wait only for as long as a burst lasts
   * @throws the error of an earlier failed write
   */
  async push(state: State, changed: number, isMinor = false, mayTrickle = true): Promise<void> {
    this.#rethrow()
    this.#waiting = state
    this.#pushed += 1
    this.#minorChanges += isMinor ? changed : Infinity
    this.#mayTrickle &&= mayTrickle
    this.#writing ??= this.#run()
    this.#unmeasured += changed
    if (this.#unmeasured < MEASURED_EVERY) return
    this.#unmeasured = 0
    const { nodeBytes, openBytes, sealedBytes } = backlogOf(state.tree)
    const fullness = nodeBytes / UNWRITTEN_BYTES + openBytes / this.#recentBytes
    if (fullness + sealedBytes / this.#recentBytes > 2) return this.settled()
    this.#isDue = fullness > 1
    if (this.#isDue) this.#pause.end()
  }

  /**
   * Resolves when the store has everything that was pushed before the call.
   *
   * @throws the error of a failed write
   */
  async settled(): Promise<void> {
    if (this.#writing !== undefined) {
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#settling.push({ upTo: this.#pushed, resolve })
      this.#pause.end()
      await promise
    }
    this.#rethrow()
  }

  async #run(): Promise<void> {
    try {
      while (this.#waiting !== undefined) {
        if (this.#settling.length === 0 && !this.#isDue) await this.#gather()
        this.#minorChanges = 0
        this.#mayTrickle = true
        const [{ tree, applied }, pushed] = [this.#waiting, this.#pushed]
        this.#waiting = undefined
        this.#isDue = false
        await this.#store.save(tree, applied.index)
        this.#release(pushed)
      }
    } catch (cause) {
      this.#failure = { cause }
      this.#release(Infinity)
    } finally {
      this.#writing = undefined
    }
  }

  async #gather(): Promise<void> {
    const at = performance.now()
    const faded = (at - this.#recent.at) / (TRICKLE.paces * this.#paceMs)
    const count = Math.max(0, this.#recent.count - faded) + 1
    this.#recent = { count: Math.min(count, 2 * TRICKLE.after), at }
    for (let paces = 0; paces < TRICKLE.paces; paces++) {
      const before = paces === 0 ? 0 : this.#minorChanges
      await this.#pause.for(this.#paceMs)
      if (this.#settling.length > 0 || this.#isDue || this.#minorChanges >= TRICKLE.changes) return
      const isTrickle = count > TRICKLE.after && this.#mayTrickle
      if (!isTrickle && this.#minorChanges - before < TRICKLE.burst) return
    }
  }

  #release(written: number): void {
    for (const { upTo, resolve } of this.#settling) if (upTo <= written) resolve()
    this.#settling = this.#settling.filter(({ upTo }) => upTo > written)
  }

  #rethrow(): void {
    if (this.#failure !== undefined) throw this.#failure.cause
  }
}
