import { Argument, Command } from 'commander'
import { runSuites } from './release/run.ts'
import { EXTENDED_SUITES, SUITES } from './release/suites.ts'

const isExtended = process.argv.includes('--extended')
const [script, suites] = isExtended ? ['check:extended', EXTENDED_SUITES] : ['check:release', SUITES]

const program = new Command(`npm run ${script} --`)
  .description('Runs every test that has not passed with its present inputs. A suite that did not run is a failure.')
  .addArgument(new Argument('[suite...]', 'run only these, and whole').choices(suites.map(({ name }) => name)))
  .option('--install', 'install what a suite lacks, with apt-get and micromamba; this includes servers')
  .option('--list', 'run nothing, and only show what is left')
  .parse(process.argv.filter((word) => word !== '--extended'))

const { table, isGreen } = runSuites(suites, {
  root: '.',
  folder: '.kairos/release-check',
  only: program.args,
  ...program.opts(),
})
console.log(`\n${table}\n`)
console.log(
  isGreen
    ? 'Every suite has passed.'
    : `Not every suite has passed. \`npm run ${script}\` runs what is left; add \`-- --install\` if a suite lacks a package.`,
)
process.exitCode = isGreen ? 0 : 1
