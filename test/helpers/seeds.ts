/** The seed of all random tests. It is fixed, so that one commit always gives one result. `npm test -- long` draws a new one. */
export const SEED = Number(process.env['TEST_SEED'] ?? 1)

/** Returns how many random cases a test runs. `TEST_ROUNDS` multiplies the number, and `npm test -- long` sets it to 100. */
export function rounds(few: number): number {
  return few * Number(process.env['TEST_ROUNDS'] ?? 1)
}

/** Returns consecutive seeds, beginning with the seed of this run, and prints them. */
export function newSeeds(count: number): number[] {
  console.log(`      seeds ${SEED} to ${SEED + count - 1}`)
  return Array.from({ length: count }, (_, at) => SEED + at)
}
