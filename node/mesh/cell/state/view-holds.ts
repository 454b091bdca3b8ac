import type { Hold, TreeNode } from '../../../../consensus/cell-state/index.ts'

/** The views that were made between two checkpoints. Each of their stored nodes belongs to one of the two. */
interface Period {
  readonly whole: WeakRef<Hold>
  readonly core: WeakRef<Hold>
  readonly tops: TreeNode[]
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

  /** @param top - the saved state. Without one the views need a hold too, because the first checkpoint stores their nodes. */
  constructor(top: TreeNode | undefined) {
    this.#begin(top === undefined ? [] : [top])
  }

  /** Ends the current period with a checkpoint of the latest view, and begins the next period. */
  checkpoint(top: TreeNode): void {
    this.#periods.at(-1)!.tops.push(top)
    this.#begin([top])
  }

  #begin(tops: TreeNode[]): void {
    const core = {}
    this.current = { core }
    this.#periods = this.#periods.filter((period) => period.core.deref() !== undefined)
    this.#periods.push({ whole: new WeakRef(this.current), core: new WeakRef(core), tops })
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
