import { randomInt } from 'node:crypto'

// The long tests look for cases that no earlier run has met. Mocha loads this file before anything reads the seed.
process.env['TEST_SEED'] ??= String(randomInt(1, 2 ** 30))
console.log(`TEST_SEED=${process.env['TEST_SEED']} repeats this run`)
