import type { MeshState, ReportedRecovery } from '../../../../consensus/chain/index.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'

export interface SplitsInit {
  cell: string
  state: () => MeshState
  /** The recoveries that peers follow and this node does not, the lowest first. */
  told: () => ReportedRecovery[]
  /** @returns the state after the recovery; undefined if the peer does not give it */
  fetch: (told: ReportedRecovery) => Promise<MeshState | undefined>
}

/**
 * Finds the peers that have continued the chain from before this operator joined, as a node from an old backup does.
 * Their recovery neither keeps nor removes this operator, so following it would end a seat that nobody has voted on.
 */
export class Splits {
  readonly #init: SplitsInit
  readonly #judged = new Map<string, { value: Uint8Array; isSplit: boolean }>()
  readonly #asking = new Map<string, Promise<void>>()

  constructor(init: SplitsInit) {
    this.#init = init
  }

  has({ by }: ReportedRecovery): boolean {
    return this.#judged.get(peerIdOf(by.key))?.isSplit === true
  }

  /** Reads the first recovery of each peer once. */
  async check(): Promise<void> {
    const firsts = new Map(this.#listDoubtful().map((one) => [peerIdOf(one.by.key), one]))
    for (const [id, { value }] of this.#judged)
      if (!firsts.has(id) || !equalBytes(firsts.get(id)!.value, value)) this.#judged.delete(id)
    for (const [id, told] of firsts) {
      if (this.#judged.has(id) || this.#asking.has(id)) continue
      const asking = this.#judge(id, told).finally(() => this.#asking.delete(id))
      this.#asking.set(id, asking)
    }
    await Promise.all(this.#asking.values())
  }

  /** The highest comes first. A recovery after epochs that this node lacks may rest on a motion that has removed it. */
  #listDoubtful(): ReportedRecovery[] {
    const { cell, state, told } = this.#init
    const { height, operators } = state()
    if (!operators.some((one) => one.cell === cell)) return []
    return told()
      .filter(({ by, after }) => by.cell !== cell && after <= height)
      .reverse()
  }

  async #judge(id: string, told: ReportedRecovery): Promise<void> {
    const state = await this.#init.fetch(told)
    if (state === undefined) return
    const known = [...state.operators.map(({ cell }) => cell), ...(state.recovery?.removed ?? [])]
    this.#judged.set(id, { value: told.value, isSplit: !known.includes(this.#init.cell) })
  }
}
