// test/simulated/turned-back.test.ts takes each of the listed ways. This test fails when the program has another one.
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Command } from 'commander'
import { register as registerCell } from '../../../../node/mesh/cell/cli-cell.ts'
import { register as registerRestore } from '../../../../node/ops/backup/cli-restore.ts'
import { register as registerRecover } from '../../../../node/ops/recover/cli.ts'
import { WAYS_BACK } from '../../../helpers/cell/ways-back.ts'
import { memoryIo } from '../../../helpers/memory-io.ts'

const ROOT = join(import.meta.dirname, '../../../..')

/** The files that call each function on the way to a new generation. No route is among them. */
const CALLERS = {
  nextGeneration: ['mesh/cell/recovery/start-generation.ts'],
  startGeneration: ['mesh/cell/recovery/recover.ts', 'ops/backup/restore.ts', 'ops/recover/new-key.ts'],
  recoverCell: ['mesh/cell/cli-cell.ts', 'ops/recover/steps.ts'],
  runRestore: ['ops/backup/cli-restore.ts', 'ops/recover/steps.ts'],
  takeNewKey: ['ops/recover/steps.ts'],
  carryOut: ['ops/recover/driver.ts'],
}

/** The options that are no way of their own. */
const OTHER_OPTIONS = {
  restore: '--key --key-only --try --yes',
  'cell recover': '--dry-run --yes',
  recover: '--accept --cancel --copy --discard --displace --dry-run --import --line --new-store --yes',
}

describe('the ways to a new generation', () => {
  it('begin only in the listed files', () => {
    const sources = globSync('**/*.ts', { cwd: join(ROOT, 'node') }).map((file) => ({
      file: file.replaceAll('\\', '/'),
      text: readFileSync(join(ROOT, 'node', file), 'utf8'),
    }))
    for (const [name, listed] of Object.entries(CALLERS)) {
      const call = new RegExp(`(?<!function |#)\\b${name}\\(`)
      const isOfRecovery = (file: string) => name !== 'carryOut' || file.startsWith('ops/recover/')
      const found = sources.filter(({ file, text }) => isOfRecovery(file) && text.includes(name) && call.test(text))
      expect(
        found.map(({ file }) => file),
        name,
      ).to.have.members(listed)
    }
  })

  it('are listed for each option of the verbs that lead there', () => {
    const program = new Command()
    for (const register of [registerCell, registerRestore, registerRecover]) register(program, memoryIo())
    for (const [verb, others] of Object.entries(OTHER_OPTIONS)) {
      const command = verb.split(' ').reduce((one, word) => one.commands.find((sub) => sub.name() === word)!, program)
      const ways = WAYS_BACK.filter(({ words }) => `${words} `.startsWith(`${verb} `))
      const taken = ways.flatMap(({ words }) => words.match(/--[\w-]+/g) ?? [])
      expect(ways, verb).not.to.deep.equal([])
      expect(
        command.options.map(({ long }) => long),
        verb,
      ).to.have.members([...new Set(taken), ...others.split(' ')])
    }
  })
})
