import {
  checkRunAside,
  isWhole,
  type Decided,
  type Followed,
  type MeshState,
  type VerifyAside,
} from '../../../../consensus/chain/index.ts'
import type { SyncEpoch } from '../../../../protocols/sync/index.ts'

/**
 * An honest peer that sends an epoch without vote extensions also has its successor, which should arrive by this time.
 */
const HOLD_MS = 5_000

export interface IntakeInit {
  /** Returns the state after this node's last final epoch. */
  readonly state: () => MeshState
  readonly verify: VerifyAside
  /** The simulator plants its defects here. */
  readonly checkRun?: typeof checkRunAside | undefined
  /** Whether this node needs the vote extensions of the state's last epoch, because it may have to build on it. */
  readonly builds: (state: MeshState) => boolean
  /** Whether blocks may come without their summaries, because this node serves no epochs. */
  readonly mayBeThin?: boolean
  /** Commits consecutive epochs. */
  readonly commit: (decided: readonly Decided[]) => Promise<void>
  /** Called for an epoch that is held back, after the earlier ones are committed. */
  readonly hold?: (epoch: Decided) => Promise<void>
  /** monotonic, ms */
  readonly now: () => number
}

interface ImportedBlock {
  readonly block: Uint8Array
  readonly result: Followed
  readonly at: number
}

/**
 * Imports epochs that others decided, in order. Each is verified against the state before it and then committed. Later
 * epochs are verified while earlier ones are being written.
 *
 * An epoch without vote extensions is held back until its successor, which carries them, is verified. Otherwise a
 * Byzantine validator that alone saw the decision could spread the epoch in that form, and nobody could build on it.
 */
export class EpochIntake {
  readonly #init: IntakeInit
  /** The epochs that were accepted but are not final here yet, oldest first. */
  #ahead: ImportedBlock[] = []
  /** The consecutive epochs that the last `verify` approved. */
  #checked: ImportedBlock[] = []
  #writing: Promise<unknown> | undefined

  constructor(init: IntakeInit) {
    this.#init = init
  }

  /** The height of the last accepted epoch. */
  get height(): number {
    return this.#state.height
  }

  /**
   * @param epochs - at least one, with consecutive heights
   * @returns the length of the valid prefix, or an error code if the first epoch is invalid or not the next one
   */
  async verify(epochs: readonly SyncEpoch[]): Promise<number | string> {
    const finals = epochs.map(({ block, certificate }) => [block, certificate, this.#init.mayBeThin === true] as const)
    if (this.#isLate) this.#ahead = []
    const results = await (this.#init.checkRun ?? checkRunAside)(this.#state, finals, this.#init.verify)
    if (typeof results === 'string') return results
    const at = this.#init.now()
    this.#checked = results.map((result, index) => ({ block: epochs[index]!.block, result, at }))
    return results.length
  }

  /**
   * Accepts the epochs from the last `verify`, except those that consensus has decided meanwhile.
   *
   * @throws the error of an earlier commit
   */
  async take(): Promise<void> {
    await this.settled()
    const next = (this.#pending.at(-1)?.result.header.height ?? this.#init.state().height) + 1
    const first = this.#checked.findIndex(({ result }) => result.header.height === next)
    const taken = first < 0 ? [] : this.#checked.slice(first)
    this.#checked = []
    const last = taken.at(-1)
    if (last === undefined) return
    const isHeld = this.#init.builds(last.result.state) && !isWhole(last.result.certificate)
    const all = [...this.#pending, ...taken]
    this.#ahead = all
    this.#writing = this.#commit(all, isHeld).then(() => {
      this.#writing = undefined
      // The wait for the successor starts only now.
      this.#ahead = this.#pending.map((held) => ({ ...held, at: this.#init.now() }))
    })
    // The next call of `take` reports the failure.
    this.#writing.catch(() => undefined)
  }

  /**
   * Resolves when the accepted epochs are durable, except one that is held back.
   *
   * @throws the error of a failed commit
   */
  async settled(): Promise<void> {
    await this.#writing
  }

  async #commit(taken: readonly ImportedBlock[], holdsLast: boolean): Promise<void> {
    const { height } = this.#init.state()
    const due = taken.filter(({ result }) => result.header.height > height)
    const decided = due.map(({ block, result: { value, certificate } }) => {
      return { block: { value, bytes: block }, certificate }
    })
    const held = holdsLast ? decided.pop() : undefined
    if (decided.length > 0) await this.#init.commit(decided)
    if (held !== undefined) await this.#init.hold?.(held)
  }

  /** The epochs that were accepted but are not final here yet. */
  get #pending(): ImportedBlock[] {
    const { height } = this.#init.state()
    return this.#ahead.filter(({ result }) => result.header.height > height)
  }

  /** Whether the successor of the held epoch failed to arrive in time. */
  get #isLate(): boolean {
    const now = this.#init.now()
    return this.#writing === undefined && this.#pending.some(({ at }) => now - at > HOLD_MS)
  }

  /** The state after the last accepted epoch, unless the wait for its successor has timed out. */
  get #state(): MeshState {
    return (this.#isLate ? undefined : this.#pending.at(-1)?.result.state) ?? this.#init.state()
  }
}
