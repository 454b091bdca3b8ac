import { requestOf } from '../../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { confirmOpenings } from '../../../mesh/shares/index.ts'
import { offers, offerSet, openingOfSpace } from './commands.ts'
import { EVERY_OPERATOR } from './schemas.ts'

/** The space that a cell offers to each operator that is no tenant yet. */
export class Offer {
  readonly #state: CellState
  /** The cell of a newcomer agrees on nothing before its admission, so the offer waits here. */
  readonly #pending: Sublevel
  readonly #hasLeader: () => boolean

  constructor(node: NodeContext, state: CellState) {
    this.#state = state
    this.#pending = node.store('host-offer')
    this.#hasLeader = () => (node.cell?.status?.leader ?? null) !== null
  }

  /** Undefined until the owner has decided. */
  bytesFor(cell = EVERY_OPERATOR): number | undefined {
    return offers.get(this.#state.tree, cell) ?? offers.get(this.#state.tree, EVERY_OPERATOR)
  }

  async set(cell: string, spaceBytes: number): Promise<void> {
    await this.#state.submit(requestOf(offerSet, { cell, spaceBytes }))
    if (cell === EVERY_OPERATOR) await confirmOpenings(this.#state, [openingOfSpace(cell)])
  }

  /** Makes the offer as soon as the cell can agree, unless the owner decides first. @returns the space that applies */
  async setUnlessDecided(spaceBytes: number): Promise<number> {
    const decided = this.bytesFor()
    if (decided !== undefined) return decided
    await this.#pending.put(EVERY_OPERATOR, Buffer.from(String(spaceBytes)))
    await this.settle()
    return spaceBytes
  }

  /** Has the cell agree on an offer that waits. */
  async settle(): Promise<void> {
    const pending = this.bytesFor() === undefined && this.#hasLeader() && (await this.#pending.get(EVERY_OPERATOR))
    if (!pending) return
    await this.#state.read()
    if (this.bytesFor() === undefined) await this.set(EVERY_OPERATOR, Number(Buffer.from(pending).toString()))
    await this.#pending.del(EVERY_OPERATOR)
  }
}
