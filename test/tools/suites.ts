import { spawnSync } from 'node:child_process'
import { createRequire } from 'node:module'

export const MOCHA = createRequire(import.meta.url).resolve('mocha/bin/mocha.js')

const CHROMIUM = ['test/browser/chromium.ts']
const mocha = (folder: string): string[] => [MOCHA, `test/${folder}/**/*.test.ts`]

/** The suites that need more than npm, or take hours. Node runs the steps in turn, and the last one gets mocha's flags. */
export const SUITES: Record<string, string[][]> = {
  long: [[...mocha('long'), '--require', './test/tools/new-seed.ts']],
  interop: [mocha('interop')],
  models: [mocha('models')],
  browser: [CHROMIUM, ['bootstrap/build/package.js'], mocha('browser')],
  page: [CHROMIUM, ['bootstrap/build/page.js'], mocha('page')],
  ...Object.fromEntries(
    ['e2e', 'internet', 'image', 'desktop', 'windows'].map((name) => [name, [[`test/tools/${name}.ts`]]]),
  ),
}

/** @returns the exit code of the first step that fails, or 0 */
export function runSuite(steps: string[][], flags: string[]): number {
  for (const step of steps) {
    const { status } = spawnSync(process.execPath, step === steps.at(-1) ? [...step, ...flags] : step, {
      stdio: 'inherit',
    })
    if (status !== 0) return status ?? 1
  }
  return 0
}
