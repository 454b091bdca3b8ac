/** The seed of all random tests. It is fixed, so that one commit always gives one result. Only a search draws new ones. */
export const SEED = Number(process.env['TEST_SEED'] ?? 1)

/** The runner sets this for the tier `quick`. Every other run has all tests at their full size. */
export const IS_SAMPLE = process.env['TEST_SAMPLE'] === 'true'

/**
 * Returns how many random cases a test runs. `TEST_ROUNDS` multiplies the number.
 *
 * @param sample - the number in the tier `quick`
 */
export function rounds(full: number, sample = Math.ceil(full / 10)): number {
  return (IS_SAMPLE ? sample : full) * Number(process.env['TEST_ROUNDS'] ?? 1)
}

/** Returns consecutive seeds, beginning with the seed of this run, and prints them. */
export function newSeeds(count: number, first = SEED): number[] {
  console.log(`      seeds ${first} to ${first + count - 1}`)
  return Array.from({ length: count }, (_, at) => first + at)
}

/** Returns the seeds of a long test, which come after those that the quick tier tries. */
export function laterSeeds(count: number): number[] {
  return newSeeds(count, SEED + 100)
}
