import { IS_SAMPLE } from './seeds.ts'

/** Stands for a test that is not defined, so that `.timeout()` can follow it. */
const LEFT_OUT = { timeout: (): void => {} }

/**
 * Defines a test, or a group of tests, that is too slow for `npm test`. The tier `full` runs it, and so does a run that names
 * its file or its feature. Only a test file may import this, because `test/tools/tiers.ts` looks for the import there.
 */
export const inFull = {
  it: (title: string, test: Mocha.Func | Mocha.AsyncFunc) => (IS_SAMPLE ? LEFT_OUT : it(title, test)),
  describe: (title: string, tests: (this: Mocha.Suite) => void) => (IS_SAMPLE ? LEFT_OUT : describe(title, tests)),
}
