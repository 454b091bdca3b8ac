import { existsSync, readFileSync } from 'node:fs'

/** What the reporter writes to the file `TEST_COUNTS`, as one line of JSON for each run of mocha. */
export interface Counts {
  passes: number
  failures: number
  pending: number
  /** One line for each failed test. */
  failed: string[]
  durationsMs: Record<string, number>
  /** The quick tests that took over half a second. */
  slow: { name: string; ms: number }[]
}

export function readLines(file: string): string[] {
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : []
}

export function readCounts(file: string): Counts[] {
  return readLines(file).map((line) => JSON.parse(line))
}

export function addCounts(all: Counts[]): Counts {
  const sum = (name: 'passes' | 'failures' | 'pending') => all.reduce((total, each) => total + each[name], 0)
  return {
    passes: sum('passes'),
    failures: sum('failures'),
    pending: sum('pending'),
    failed: all.flatMap(({ failed }) => failed),
    durationsMs: Object.assign({}, ...all.map(({ durationsMs }) => durationsMs)),
    slow: all.flatMap(({ slow }) => slow),
  }
}

/** A run that failed outside its tests must not end with "0 failed". */
export function ensureFailure(counts: Counts, cause: string): Counts {
  return counts.failures > 0 ? counts : { ...counts, failures: 1, failed: [`FAILED ${cause}`] }
}

/** Prints the slow quick tests, the slowest files, the failed tests and one line of counts. */
export function printCounts({ passes, failures, pending, failed, durationsMs, slow }: Counts): void {
  const printTime = (name: string, ms: number) => console.log(`${(ms / 1000).toFixed(1).padStart(7)} s  ${name}`)
  if (slow.length > 0) console.log('The quick tests that took over half a second:')
  for (const { name, ms } of slow.toSorted((a, b) => b.ms - a.ms)) printTime(name, ms)
  const slowest = Object.entries(durationsMs).toSorted(([, a], [, b]) => b - a)
  if (slowest.length > 0) console.log('The slowest files:')
  for (const [file, ms] of slowest.slice(0, 10)) printTime(file, ms)
  for (const line of failed) console.log(line)
  console.log(`${passes} passed, ${failures} failed${pending === 0 ? '' : `, ${pending} skipped`}`)
}
