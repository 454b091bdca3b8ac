import type { Slot } from '../../../../protocols/signals/index.ts'
import { DEGREE, median, toTurns, wrap } from '../tracking/turns.ts'
import { inner, unit, type Complex } from '../complex.ts'

const MIN_JUMP_COSINE = Math.cos(2 * Math.PI * 15 * DEGREE)
/** The runs before and after a jump have this many slots, and each is flat within a third of the jump and `MAX_SPREAD`. */
const RUN = 5
const MAX_SPREAD = 20 * DEGREE
/** This many slots may hold a part of the jump. */
const BLURRED = 3
/** With more realignments in a window, a phase that moves in steps would pass for a lock. */
const MAX_JUMPS = 2

/** conj(u) · v of one slot of two sites. */
export interface Product extends Complex {
  readonly u: Slot
  readonly v: Slot
}

/** Turns the products before a jump of the phase to the angle after it, and leaves out those that hold the jump. */
export function realign(given: Product[]): Product[] {
  let products = given
  for (let end = RUN, jumps = 0; end + BLURRED + RUN <= products.length && jumps < MAX_JUMPS; end++) {
    const start = end + BLURRED
    if (inner(products[end - 1]!, products[start]!).re > MIN_JUMP_COSINE) continue
    const before = measureRun(products.slice(end - RUN, end))
    if (!(before.spread < MAX_SPREAD)) continue
    const after = measureRun(products.slice(start, start + RUN))
    const jump = wrap(after.turns - before.turns)
    if (!(Math.max(before.spread, after.spread) < Math.min(MAX_SPREAD, Math.abs(jump) / 3))) continue
    const back = unit(-2 * Math.PI * jump)
    products = [...products.slice(0, end).map((one) => ({ ...one, ...inner(back, one) })), ...products.slice(start)]
    jumps += 1
  }
  return products
}

/** The spread is NaN if a slot has no phase. */
function measureRun(run: readonly Complex[]): { turns: number; spread: number } {
  const angles = run.map((one) => (one.re === 0 && one.im === 0 ? NaN : toTurns(inner(run[0]!, one))))
  return { turns: toTurns(run[0]!) + median(angles), spread: Math.max(...angles) - Math.min(...angles) }
}
