import { execFileSync } from 'node:child_process'
import { Argument, Command } from 'commander'
import { runSuites } from './release/run.ts'
import { SUITES } from './release/suites.ts'

const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' }).trim()

const program = new Command('npm run check:release --')
  .description('Runs every suite that has not passed on this commit. A suite that did not run is a failure.')
  .addArgument(new Argument('[suite...]', 'run only these').choices(SUITES.map(({ name }) => name)))
  .option('--install', 'install what a suite lacks, with apt-get and micromamba; this includes servers')
  .option('--accept-earlier', 'count a pass on another commit too')
  .parse()

const commit = git('rev-parse', '--short', 'HEAD') + (git('status', '--porcelain') === '' ? '' : '+')
const { table, isGreen } = runSuites(SUITES, {
  folder: '.kairos/release-check',
  commit,
  only: program.args,
  ...program.opts(),
})
console.log(`\n${table}\n`)
console.log(
  isGreen ? 'Every suite has passed.' : 'Not every suite has passed. `npm run check:release -- --install` resumes.',
)
process.exitCode = isGreen ? 0 : 1
