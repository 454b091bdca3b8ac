import type { Cell } from '../../../../consensus/raft/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { machineTime } from '../../../base/host/wall-clock.ts'

/** A node answers from its own copy of the agreed state for this long after its cell has confirmed that copy. */
export const CURRENT_MS = 10_000

/** @returns a function that gives the time since this call. The monotonic clock alone stands still while a laptop sleeps. */
export function startStopwatch(): () => number {
  const [steady, wall] = [performance.now(), machineTime()]
  return () => Math.max(performance.now() - steady, machineTime() - wall)
}

interface ContactInit {
  cell: () =>
    | Pick<Cell, 'id' | 'status' | 'configuration' | 'applied' | 'isLeaderSilent' | 'hasLostEntries'>
    | undefined
  /** A linearizable read. */
  read: () => Promise<void>
}

/** Knows whether this node may have missed a change of the agreed state. It asks the cell only on demand. */
export class Contact {
  readonly #init: ContactInit
  #ageMs = (): number => Infinity
  #asking: Promise<void> | undefined
  #hasFailed = false

  constructor(init: ContactInit) {
    this.#init = init
  }

  /** Whether this node hears no leader, as during an election or when it is cut off. */
  get lacksLeader(): boolean {
    const cell = this.#init.cell()
    return cell === undefined || cell.status.leader === 0 || cell.isLeaderSilent
  }

  /** @returns undefined if the state is known to be current, and otherwise a promise that may reject with E_NO_QUORUM */
  require(): Promise<void> | undefined {
    const cell = this.#init.cell()
    if (cell !== undefined && cell.applied >= cell.status.lastIndex && this.#isIndispensable) return undefined
    const ageMs = this.#ageMs()
    // The cell is asked early, so that steady callers never wait for it.
    if (ageMs > CURRENT_MS / 2) this.#asking ??= this.#ask().finally(() => (this.#asking = undefined))
    return ageMs <= CURRENT_MS ? undefined : this.#confirm()
  }

  /** Whether no quorum exists without this node, so that its log has every committed entry. */
  get #isIndispensable(): boolean {
    const cell = this.#init.cell()
    if (cell === undefined || cell.hasLostEntries || cell.applied < cell.status.commit) return false
    return cell.configuration.voters.length <= 2 && cell.configuration.voters.includes(cell.id)
  }

  async #confirm(): Promise<void> {
    if (!this.#hasFailed || !this.lacksLeader) await this.#asking
    if (!this.#hasFailed || this.#isIndispensable) return
    const message = `this node has not heard a quorum of its cell for over ${CURRENT_MS / 1000} s`
    throw new CodedError('E_NO_QUORUM', message)
  }

  async #ask(): Promise<void> {
    const ageMs = startStopwatch()
    this.#hasFailed = await this.#init.read().then(
      () => false,
      () => true,
    )
    if (!this.#hasFailed) this.#ageMs = ageMs
  }
}
