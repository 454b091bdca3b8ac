/** The model of which acknowledged writes a cell still owes. */
import type { Backup, Cell, Node, Receipt } from './types.ts'

export class Ledger {
  readonly #receipts: Receipt[] = []

  record(cell: Cell): Receipt {
    const receipt = { cell, holders: new Set<Node>(), isVoid: false }
    this.#receipts.push(receipt)
    return receipt
  }

  /** A cell loses nothing without a recovery. After one, it owes what any surviving member had. */
  owes({ cell, holders, isVoid }: Receipt): boolean {
    return !isVoid && !cell.isGone && (!cell.isRecovered || [...holders].some(({ state }) => state === 'member'))
  }

  /** The writes that a linearizable read on this node must see. */
  visibleAt(node: Node): Set<Receipt> {
    return new Set(this.#of(node.cell).filter(({ holders }) => !node.cell.isRecovered || holders.has(node)))
  }

  forgetHolder(node: Node): void {
    for (const { holders } of this.#receipts) holders.delete(node)
  }

  /** The operator has confirmed that the node gives up its history, apart from what an export holds. */
  yieldHistory(node: Node): void {
    for (const { holders, isExported } of this.#of(node.cell)) if (!isExported) holders.delete(node)
  }

  /** The operator has confirmed that everything after the backup is given up. */
  restore(backup: Backup, node: Node): void {
    for (const receipt of this.#of(node.cell))
      if (backup.receipts.has(receipt)) receipt.holders.add(node)
      else receipt.isVoid = true
  }

  /** After the checks, the cell has one history again, and all these nodes have it. */
  close(cell: Cell, fullNodes: Node[]): void {
    for (const receipt of this.#of(cell))
      Object.assign(receipt, { isVoid: !this.owes(receipt), holders: new Set(fullNodes) })
    cell.isRecovered = cell.hadAccident = false
  }

  #of(cell: Cell): Receipt[] {
    return this.#receipts.filter((receipt) => receipt.cell === cell)
  }
}
