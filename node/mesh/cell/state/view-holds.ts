import type { Hold, TreeNode } from '../../../../consensus/cell-state/index.ts'

/** The views that were made in one stretch of time. Each of their stored nodes belongs to one of `tops`. */
export interface Period {
  readonly whole: WeakRef<Hold>
  readonly core: WeakRef<Hold>
  readonly tops: TreeNode[]
  /** What has been stored for the checkpoint that covers this period, before that checkpoint is complete. */
  readonly written: TreeNode[]
  isOld?: true
}

/**
 * Learns from the garbage collector which old checkpoints a reader can still reach, so that readers need not release
 * their views of the state.
 */
export class ViewHolds {
  /** The hold for the views that are made from now on. */
  current!: Hold
  #periods: Period[] = []
  /** The periods that no complete checkpoint covers yet. Any write may store nodes of their views. */
  #open: Period[] = []
  #saved: TreeNode[]

  /** @param top - the saved state. Without one the views need a hold too, because the first checkpoint stores their nodes. */
  constructor(top: TreeNode | undefined) {
    this.#saved = top === undefined ? [] : [top]
    this.#begin()
  }

  /** Begins a checkpoint of the latest view. @returns the last period that it covers */
  end(): Period {
    const period = this.#open.at(-1)!
    this.#begin()
    return period
  }

  /** Must be called before a tree is stored. */
  share(top: TreeNode, period = this.#open.at(-1)!): void {
    period.written.push(top)
    for (const { tops } of this.#open) tops.push(top)
  }

  /** Completes the checkpoint that ended `period`. Later views need nothing older than its top. */
  complete(period: Period, top: TreeNode): void {
    this.#open = this.#open.slice(this.#open.indexOf(period) + 1)
    this.#saved = [top]
    this.#begin()
  }

  #begin(): void {
    const core = {}
    this.current = { core }
    const tops = [...this.#saved, ...this.#open.flatMap(({ written }) => written)]
    const period = { whole: new WeakRef(this.current), core: new WeakRef(core), tops, written: [] }
    this.#periods = [...this.#periods.filter((one) => one.core.deref() !== undefined), period]
    this.#open.push(period)
  }

  /** Marks the views from before the latest checkpoint as old. */
  markOld(): void {
    for (const period of this.#periods.slice(0, -1)) period.isOld = true
  }

  /** Whether an old view still keeps its annex. */
  get hasOld(): boolean {
    return this.#periods.some(({ isOld, whole }) => isOld && whole.deref() !== undefined)
  }

  /** The stored checkpoints that views need, either whole or without their annex. */
  held(): { top: TreeNode; isWhole: boolean }[] {
    return this.#periods
      .filter(({ core }) => core.deref() !== undefined)
      .flatMap(({ whole, tops }) => tops.map((top) => ({ top, isWhole: whole.deref() !== undefined })))
      .filter(({ top }) => top.id !== 0)
  }
}
