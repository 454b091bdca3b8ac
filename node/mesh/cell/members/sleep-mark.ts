// A restore may lose that a member sleeps, so the member remembers it too, and says so when it joins its cell again.
import {
  generationOf,
  memberOf,
  memberSleeps,
  requestOf,
  sleeps,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { readSleeps, writeSleeps } from '../../membership/index.ts'
import type { CellServiceInit } from '../init.ts'
import type { CellState } from '../types.ts'

/** The key in the `heads` of the status of a node that is joining. */
const HEAD = 'sleeps'

type SleepMarkInit = Pick<CellServiceInit, 'root' | 'membership' | 'onFatal'>

/** For the time before the cell has started. A member may admit this node on the first status that it has got. */
export const earlySleepHeads = (paths: { root: string }): Record<string, string> =>
  readSleeps(paths) ? { [HEAD]: '1' } : {}

export class SleepMark {
  readonly #init: SleepMarkInit
  readonly #writes = new Semaphore(1)
  #sleeps: boolean

  constructor(init: SleepMarkInit) {
    this.#init = init
    this.#sleeps = readSleeps(init)
  }

  heads(): Record<string, string> {
    return this.#sleeps ? { [HEAD]: '1' } : {}
  }

  /** Copies what the cell has agreed about this node. */
  follow(tree: Tree): void {
    const { peerId } = this.#init.membership.self
    const isOn = sleeps(tree, peerId)
    // A node that replays the log of a restored cell is not marked until it has joined.
    if (isOn === this.#sleeps || (!isOn && memberOf(tree, peerId)?.status !== 'voter')) return
    this.#sleeps = isOn
    this.#writes.run(() => writeSleeps(this.#init, isOn)).catch(this.#init.onFatal)
  }

  async settled(): Promise<void> {
    await this.#writes.settled()
  }
}

/** Marks a node that has just joined a later generation as one that sleeps, if it says that it slept. */
export async function restoreSleeper(
  state: Pick<CellState, 'tree' | 'submit'>,
  peerId: string,
  heads: Readonly<Record<string, string>> | undefined,
): Promise<void> {
  const { tree } = state
  const isLost = generationOf(tree) !== undefined && !sleeps(tree, peerId) && memberOf(tree, peerId)?.status !== 'voter'
  if (heads?.[HEAD] === '1' && isLost) await state.submit(requestOf(memberSleeps, { peerId, on: true }))
}
