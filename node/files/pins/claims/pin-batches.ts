import { MAX_PINS_AT_ONCE, type PinSpec } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { Batcher } from '../../../mesh/cell/index.ts'
import type { PinCell } from '../ports.ts'

/** A batch waits at most this long for the one before it, so that a distant leader adds no round trip. */
const GATHER_MS = 25
/** These refusals prove that nothing was applied, and may be due to another pin or to the size of the batch. */
const REFUSAL = /^E_(PIN_.*|STATE_.*|INVALID_INPUT|FRAME_.*)$/

/** Proposes the pins that arrive during an earlier proposal as one command. A lone pin does not wait. */
export class PinBatches {
  readonly #cell: Pick<PinCell, 'submit'>
  readonly #batcher: Batcher<PinSpec, true>

  constructor(cell: Pick<PinCell, 'submit'>) {
    this.#cell = cell
    this.#batcher = new Batcher((pins) => this.#propose(pins), { items: MAX_PINS_AT_ONCE, gatherMs: () => GATHER_MS })
  }

  async submit(item: PinSpec): Promise<void> {
    // The cell takes all of a command or nothing, and each caller needs its own outcome.
    if ((await this.#batcher.propose({ item })) === undefined)
      await this.#cell.submit({ type: 'pin-set', pins: [item] })
  }

  async #propose(pins: PinSpec[]): Promise<true[]> {
    try {
      await this.#cell.submit({ type: 'pin-set', pins })
      return pins.map(() => true)
    } catch (error) {
      if (pins.length === 1 || !REFUSAL.test(codeOf(error))) throw error
      return []
    }
  }
}
