import { expect } from 'chai'
import type { Command } from 'commander'
import { useOverview } from '../../../../node/app/start/overview.ts'
import { shownVerbs } from '../../../../node/base/cli/help.ts'
import { createProgram } from '../../../../node/base/cli/program.ts'
import { outlineVerbs, VERBS } from '../../../../node/app/start/verb-table.ts'
import { kairosHere } from '../../../helpers/here.ts'
import { createWholeProgram } from '../../../helpers/whole-program.ts'
import { memoryIo } from '../../../helpers/memory-io.ts'
import { inFull } from '../../../helpers/in-full.ts'

describe('kairos help', () => {
  inFull.it('explains the verbs of the four uses first, and then names every other verb', async () => {
    const { stdout } = await kairosHere(['help'])
    const lines = stdout.trimEnd().split('\n')
    expect(stdout).to.match(/\nRun a node:\n.*\nJoin a mesh:\n.*\nPin content:\n.*\nQuery peers:\n.*\nMore commands:/s)
    expect(lines.length).to.be.at.most(40)
    expect(lines.filter((line) => line.length > 80)).to.deep.equal([])
    expect(stdout.split(/[\s,]+/)).to.include.members(Object.keys(VERBS))
    expect((await kairosHere(['--help'])).stdout).to.equal(stdout)
  })

  it('describes every verb, option and exit code with --all', async () => {
    const { stdout } = await kairosHere(['help', '--all'])
    for (const verb of Object.keys(VERBS)) expect(stdout).to.match(new RegExp(`^  ${verb} .* \\w+`, 'm'))
    expect(stdout).to.contain('KAIROS_TOKEN').and.contain('Exit codes:\n  0   done\n')
  })

  it('knows the names, aliases and topics of all verbs without loading them', async () => {
    const outline = createProgram()
    outlineVerbs(outline)
    const labels = (program: Command) =>
      shownVerbs(program).map((verb) => [verb.name(), verb.aliases(), verb.helpGroup()])
    expect(labels(outline)).to.deep.equal(labels(await createWholeProgram(memoryIo())))
  })

  it('loads the verbs that it describes, wherever the request for help stands', async () => {
    expect((await kairosHere(['help', 'help', 'stop'])).stdout).to.contain('Examples:')
    expect((await kairosHere(['nosuch', '--help', '--all'])).stdout).to.match(/^  pin add  +\w+/m)
  })

  it('lists the subcommands of every depth with --all', async () => {
    const { stdout } = await kairosHere(['help', '--all'])
    for (const verb of ['pin add', 'kv lease grant']) expect(stdout).to.match(new RegExp(`^  ${verb}  +\\w+`, 'm'))
  })

  it('lists the subcommands of a group before the global options', async () => {
    expect((await kairosHere(['help', 'pin'])).stdout).to.match(/\nCommands:\n.*\nGlobal Options:\n.*\nExamples:\n/s)
  })

  it('keeps the capitals of a word such as CID at the start of a description', async () => {
    expect((await kairosHere(['help', 'gateway', 'url'])).stdout).to.match(/cid +CID/)
  })

  it('lists a new verb under the topic that it names, or under Other', () => {
    const program = createProgram()
    useOverview(program)
    program.command('copy').helpGroup('Content')
    program.command('mount').helpGroup('Content')
    program.command('lock').helpGroup('Keys')
    program.command('note')
    expect(program.helpInformation()).to.match(/Content +copy, mount\n +Keys +lock\n +Other +note\n/)
  })
})
