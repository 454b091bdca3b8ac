import { MIN_ANSWER_COST_BYTES } from './constants.ts'

/**
 * @param sizes - the sizes of the blocks in an answer
 * @param absent - the number of wants that it answers without a block
 */
export function costOf(sizes: readonly number[], absent: number): number {
  return sizes.reduce((sum, size) => sum + Math.max(size, MIN_ANSWER_COST_BYTES), absent * MIN_ANSWER_COST_BYTES)
}
