import { parametersOf, type Plan, type Settings } from './formats.ts'
import { UNIT } from './masking.ts'
import type { Slices } from './slices.ts'

export interface Example {
  line: number
  /** The scaled inputs, followed by a 1 for the bias. */
  inputs: Float32Array
  /** The index of the class, or −1 if the row has none. */
  label: number
}

/** The weights hold one row for each class. */
export function probabilitiesOf(weights: Float64Array, inputs: Float32Array): Float64Array {
  const scores = new Float64Array(weights.length / inputs.length)
  for (let row = 0, at = 0; row < scores.length; row++) {
    let score = 0
    for (let column = 0; column < inputs.length; column++) score += weights[at++]! * inputs[column]!
    scores[row] = score
  }
  return softmax(scores)
}

/** Turns scores into probabilities, in place. */
export function softmax(scores: Float64Array): Float64Array {
  let highest = -Infinity
  for (let row = 0; row < scores.length; row++) highest = Math.max(highest, scores[row]!)
  let sum = 0
  for (let row = 0; row < scores.length; row++) sum += scores[row] = Math.exp(scores[row]! - highest)
  for (let row = 0; row < scores.length; row++) scores[row]! /= sum
  return scores
}

export function normOf(values: Float32Array | Float64Array): number {
  let sum = 0
  for (let at = 0; at < values.length; at++) sum += values[at]! * values[at]!
  return Math.sqrt(sum)
}

/** Sums the gradients of all rows. Each is a vector of whole numbers with a norm of at most `UNIT`. */
export async function gradientOf(
  weights: Float64Array,
  examples: readonly Example[],
  clip: number,
  slices: Slices,
): Promise<Float64Array> {
  const sum = new Float64Array(weights.length)
  for (const { inputs, label } of examples) {
    const errors = probabilitiesOf(weights, inputs)
    errors[label]! -= 1
    // The margin covers rounding in the norm, and rounding towards zero cannot lengthen the vector.
    const factor = (UNIT * (1 - 1e-9)) / Math.max(clip, normOf(errors) * normOf(inputs))
    if (Number.isFinite(factor))
      for (let row = 0, at = 0; row < errors.length; row++) {
        const error = errors[row]! * factor
        for (let column = 0; column < inputs.length; column++) sum[at++]! += Math.trunc(error * inputs[column]!)
      }
    if (slices.isDue()) await slices.rest()
  }
  return sum
}

/** A model's state is its weights followed by their momentum. */
export const initialState = (settings: Settings): Float64Array => new Float64Array(2 * parametersOf(settings))
export const weightsOf = (state: Float64Array): Float64Array => state.subarray(0, state.length / 2)

/**
 * Computes the next state from a round's total. It uses only basic arithmetic, which gives the same bits on every machine.
 * The divisor is the public bound on rows, because the true number is private.
 */
export async function nextState(
  { settings, participants }: Plan,
  state: Float64Array,
  total: BigInt64Array,
  slices: Slices,
): Promise<Float64Array> {
  const { clip, rows, momentum, learning_rate: rate, job } = settings
  const next = new Float64Array(state.length)
  for (let at = 0, size = total.length; at < size; at++) {
    const mean = Number(total[at]!) / UNIT / participants.length
    if (job === undefined) next[size + at] = momentum * state[size + at]! + (mean * clip) / rows
    next[at] = state[at]! + (job === undefined ? -rate * next[size + at]! : mean)
    if (at % 4096 === 0 && slices.isDue()) await slices.rest()
  }
  return next
}
