import { spawnSync } from 'node:child_process'
import { appendFileSync } from 'node:fs'
import { matchesGlob } from 'node:path'
import { bundle } from '../../bootstrap/build/bundle.js'
import { freshBundle } from '../../node/fresh-bundle.js'
import { isCoreTest, listNeededExtras } from './runner/alone.ts'
import { addCounts, printCounts, readLines, type Counts } from './runner/counts.ts'
import { runWithCoverage } from './runner/coverage.ts'
import { findFeatureTests } from './runner/features.ts'
import { JOBS } from './runner/jobs.ts'
import { MOCHA, runMocha, runSeparately } from './runner/mocha.ts'
import { inRounds, slowestFirst } from './runner/order.ts'
import { runInPool } from './runner/pool.ts'
import { dealOut, findPlayer } from './runner/stories.ts'
import { filesOf, findPlace, QUICK, TIERS, type Mode } from './tiers.ts'

/**
 * Runs the tiers, the features, or the folders and files of `test/` that its arguments name.
 * `--sample` runs them at the size of the tier `quick`. `--alone` gives each file only the extras that it needs.
 * `core` names the quick tests that need none, whose sample always runs without extras.
 * Flags other than these and `--coverage` go to mocha.
 * `TEST_PASSED` names a list of files to skip, to which each file that passes is added.
 * `TEST_TOTALS` names a file that collects the counts of several runs.
 */
const { TEST_PASSED: passedList, TEST_TOTALS: totalsFile, CI } = process.env

const args = process.argv.slice(2).filter((word) => word !== '--coverage')
const given = args.filter((word) => word !== '--sample' && word !== '--alone')
const firstFlag = given.findIndex((word) => word.startsWith('-'))
const flags = firstFlag < 0 ? [] : given.splice(firstFlag)
const ignored: string[] = []
while (flags.includes('--ignore')) ignored.push(flags.splice(flags.indexOf('--ignore'), 2)[1]!)
// CI must install what a test needs, so a test that skips itself there is a failure.
if (CI === 'true') flags.push('--forbid-pending')
const names = given.length > 0 ? given : ['quick']
const isSample = args.includes('--sample') || names.every((name) => name === 'quick' || name === 'core')
process.env['TEST_SAMPLE'] = String(isSample)
const isAlone = args.includes('--alone')
const selections = names.map((name) => {
  if (name === 'core') return filesOf('quick').filter(isCoreTest)
  return filesOf(name).length > 0 ? filesOf(name) : findFeatureTests(name)
})
const unknown = names.find((_, at) => selections[at]!.length === 0)
if (unknown !== undefined) {
  console.error(
    `"${unknown}" has no tests. Name a feature such as pins, a folder or file of test/, or a tier: ${Object.keys(TIERS).join(', ')}.`,
  )
  process.exit(2)
}
if (process.argv.includes('--coverage')) process.exit(runWithCoverage([import.meta.filename, ...args], names))

const named = [...new Set(selections.flat())]
const passed = passedList === undefined ? [] : readLines(passedList)
const files = slowestFirst(
  named.filter((file) => !passed.includes(file) && !ignored.some((glob) => matchesGlob(file, glob))),
)
if (passed.length > 0) console.log(`Skipping ${passed.length} files that have passed.`)
const results: Counts[] = []

/** @returns the value of `TEST_EXTRAS` for a file. Without one, it gets the whole program. */
function chooseExtras(file: string): string | undefined {
  if (isAlone) return listNeededExtras(file).join()
  return isSample && isCoreTest(file) ? '' : undefined
}

async function runTogether(some: string[], options: string[]): Promise<void> {
  for (const [TEST_EXTRAS, group] of Map.groupBy(some, chooseExtras))
    results.push((await runMocha('mocha', [MOCHA, ...group, ...options, ...flags], { env: { TEST_EXTRAS } })).counts)
}

async function runOne(dealt: string, worker: number, yields = false): Promise<void> {
  const player = findPlayer(dealt)
  const TEST_EXTRAS = chooseExtras(player.file)
  const { counts, output } = await runSeparately(player.file, [...flags, ...player.flags], worker, {
    env: { TEST_EXTRAS },
    yields,
  })
  process.stdout.write(output)
  results.push(counts)
  if (passedList !== undefined && counts.failures + counts.pending === 0) appendFileSync(passedList, `${dealt}\n`)
}

// Nodes in processes of their own start from it.
if (process.env['NODE_V8_COVERAGE'] === undefined && freshBundle() === undefined) {
  console.log('Bundling the program, because its sources have changed.')
  await bundle()
}

for (const [name, tier] of Object.entries(TIERS)) {
  const own = files.filter((file) => findPlace(file).tier === tier)
  if (own.length === 0) continue
  for (const script of tier.setup ?? []) {
    const { status } = spawnSync(process.execPath, [script], { stdio: 'inherit' })
    if (status !== 0) process.exit(status ?? 1)
  }
  if (tier.launcher === undefined) continue
  const others = filesOf(name).flatMap((file) => (own.includes(file) ? [] : ['--ignore', file]))
  results.push((await runMocha(tier.launcher, [tier.launcher, ...others, ...flags])).counts)
}

const direct = files.filter((file) => findPlace(file).tier.launcher === undefined)
const withMode = (...modes: Mode[]) => direct.filter((file) => modes.includes(findPlace(file).mode))
// Some unit tests measure the heap, so they share no worker with the nodes of the slower tiers.
const isQuick = (file: string) => findPlace(file).tier === TIERS['quick'] || QUICK.includes(file)
const inParallel = ['--parallel', '--jobs', String(JOBS)]
await runTogether(withMode('shared').filter(isQuick), inParallel)
// Real nodes leave a sixth of the cores idle. Simulated files fill that, because their time is virtual and cannot run out.
const simulated = withMode('simulated')
const real = withMode('shared').filter((file) => !isQuick(file))
let isRealOver = real.length === 0
const filling = (async () => {
  while (!isRealOver && simulated.length > 0) await runOne(simulated.shift()!, 0, true)
})()
for (const round of inRounds(real, JOBS)) await runTogether(round, inParallel)
isRealOver = true
// Mocha takes only one selection of tests, so the stories stay together if the user has given one.
const selects = flags.some((flag) => /^(?:-[gf]|--f?grep)/.test(flag))
const separate = [...withMode('separate'), ...simulated].flatMap((file) => (selects ? [file] : dealOut(file)))
// Single stories are short, so they fill the end of the run.
separate.sort((a, b) => Number(a.endsWith('.story')) - Number(b.endsWith('.story')))
await runInPool(separate.filter((dealt) => !passed.includes(dealt)).values(), JOBS, runOne)
await filling
await runTogether(withMode('serial'), [])

const total = addCounts(results)
if (totalsFile !== undefined) appendFileSync(totalsFile, `${JSON.stringify(total)}\n`)
printCounts(total)
process.exitCode = total.failures === 0 ? 0 : 1
