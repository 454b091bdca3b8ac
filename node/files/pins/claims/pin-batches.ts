import { MAX_PINS_AT_ONCE, type PinSpec } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { noteChange } from '../../../base/http/call-changes.ts'
import type { PinCell } from '../ports.ts'

/** A batch waits at most this long for the one before it, so that a distant leader adds no round trip. */
const GATHER_MS = 25
/** These refusals prove that nothing was applied, and may be due to another pin or to the size of the batch. */
const REFUSAL = /^E_(PIN_.*|STATE_.*|INVALID_INPUT|FRAME_.*)$/

interface Batch {
  pins: PinSpec[]
  agreed: Promise<void>
}

/** Proposes the pins that arrive during an earlier proposal as one command. A lone pin does not wait. */
export class PinBatches {
  readonly #cell: Pick<PinCell, 'submit'>
  #open: PinSpec[] | undefined
  /** The newest batch, until it has its outcome. */
  #last: Batch | undefined

  constructor(cell: Pick<PinCell, 'submit'>) {
    this.#cell = cell
  }

  async submit(pin: PinSpec): Promise<void> {
    if (this.#open === undefined || this.#open.length === MAX_PINS_AT_ONCE) {
      this.#open = []
      this.#last = { pins: this.#open, agreed: this.#propose(this.#open, this.#last) }
    }
    const { pins, agreed } = this.#last!
    pins.push(pin)
    try {
      await agreed
      // The command was submitted within the call of the batch's first pin.
      noteChange()
    } catch (error) {
      if (codeOf(error) === 'E_OUTCOME_UNKNOWN') noteChange()
      if (pins.length === 1 || !REFUSAL.test(codeOf(error))) throw error
      // The cell takes all of a command or nothing, and each caller needs its own outcome.
      await this.#cell.submit({ type: 'pin-set', pins: [pin] })
    }
  }

  async #propose(pins: PinSpec[], before: Batch | undefined): Promise<void> {
    const due = Promise.withResolvers<void>()
    const timer = setTimeout(due.resolve, GATHER_MS)
    await Promise.race([before?.agreed.catch(() => undefined), due.promise])
    clearTimeout(timer)
    if (this.#open === pins) this.#open = undefined
    try {
      await this.#cell.submit({ type: 'pin-set', pins })
    } finally {
      if (this.#last?.pins === pins) this.#last = undefined
    }
  }
}
