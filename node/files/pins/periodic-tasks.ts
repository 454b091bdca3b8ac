import {
  fullMembersSkip,
  pinOf,
  isSpaceNews,
  requestOf,
  seats,
  skipsFullMembers,
  spaceOf,
} from '../../../consensus/cell-state/index.ts'
import { Task, type Scheduled } from '../../base/host/task.ts'
import type { PinsetIndex } from './pinset-index.ts'
import type { PinCell } from './ports.ts'
import type { Tracker } from './tracker/index.ts'

/** Pins that one command expires. */
const EXPIRED_AT_ONCE = 64
/** The space is measured this often, and sooner while the node cannot store. */
const [SPACE_MS, FAILING_MS] = [30_000, 5000]
/** Failed pins are tried again at once when the free space has doubled, and grown by this much. */
const GAINED_BYTES = 1_048_576

/** Has the cell remove expired pins; the time in the command decides which are. @returns how many were sent */
export async function expirePins(cell: PinCell, pinsetIndex: PinsetIndex, now: number): Promise<number> {
  const cids: string[] = []
  for await (const { cid } of pinsetIndex.find({ by: 'expires', to: now })) {
    const pin = pinOf(cell.tree, cid)
    if (pin?.expires !== undefined && pin.expires <= now) cids.push(cid)
    if (cids.length === EXPIRED_AT_ONCE) break
  }
  if (cids.length > 0) await cell.submit({ type: 'pins-expire', cids })
  return cids.length
}

interface SpaceInit extends Scheduled {
  cell: Pick<PinCell, 'tree' | 'submit'>
  self: string
  tracker: Pick<Tracker, 'hasRefusals' | 'recover'>
  measure: () => Promise<{ freeBytes: number; totalBytes: number }>
  findWriteFault?: () => Promise<string | undefined>
}

/** Tells the cell the free space of this node when that has changed by a tenth. A node that cannot store reports none. */
export class SpaceReporter {
  readonly task: Task
  readonly #init: SpaceInit
  #isFailing = false
  #usableBytes = 0
  #isUntold = false

  constructor(init: SpaceInit) {
    this.#init = init
    this.task = new Task({ name: 'space', everyMs: SPACE_MS, run: () => this.#report() }, init.scheduler)
  }

  /** A cell that has just started, such as that of a new operator, should not wait for the next measurement. */
  noteCellChange(): void {
    if (!this.#isUntold) return
    this.#isUntold = false
    this.task.wake()
  }

  noteRefusal(): void {
    if (!this.#isFailing) this.task.wake()
  }

  async #report(): Promise<void> {
    const { cell, self, tracker, measure, findWriteFault } = this.#init
    const fault = await findWriteFault?.()
    const { freeBytes, totalBytes } = await measure()
    const usableBytes = fault === undefined ? freeBytes : 0
    if (this.#isFailing && usableBytes >= 2 * this.#usableBytes + GAINED_BYTES) tracker.recover()
    this.#usableBytes = usableBytes
    this.#isFailing = usableBytes === 0 || tracker.hasRefusals
    const space = { freeBytes: this.#isFailing ? 0 : freeBytes, totalBytes }
    if (isSpaceNews(spaceOf(cell.tree, self), space))
      await cell.submit({ type: 'space-set', peerId: self, ...space }).catch((error: unknown) => {
        this.#isUntold = spaceOf(cell.tree, self) === undefined
        throw error
      })
    if (!this.#isFailing) return
    this.task.wake(FAILING_MS)
    if (!skipsFullMembers(cell.tree) && seats(cell.tree).length > 1) await cell.submit(requestOf(fullMembersSkip, {}))
  }
}
