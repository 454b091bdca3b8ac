import { expect } from 'chai'
import { existsSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { MUTANTS } from '../simulation/world/mutants.ts'
import { EXTENDED_SUITES, SUITES as RELEASE_SUITES } from '../tools/release/suites.ts'
import { filesOf, TIERS } from '../tools/tiers.ts'

const SUITES = [...RELEASE_SUITES, ...EXTENDED_SUITES]

describe('the check of a release', () => {
  const names = SUITES.map(({ name }) => name)
  const partsOf = (name: string) => SUITES[names.indexOf(name)]!.parts!()

  it('runs every tier once, and every script that tests', () => {
    const tiers = SUITES.flatMap(({ command }) => /npm test -- (\w+)(?: |$)/.exec(command)?.[1] ?? [])
    expect(tiers).to.have.members(Object.keys(TIERS))
    const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
    const commands = [...SUITES.map(({ command }) => command), readFileSync(join(ROOT, '.ci/check-rust'), 'utf8')]
    const named = commands.flatMap((command) => [...command.matchAll(/npm run (\S+)/g)].map(([, name]) => name))
    const testing = Object.keys(scripts).filter((name) => /^(test|check):/.test(name))
    expect([...named, 'test:full', 'test:interop', 'check:release', 'check:extended']).to.include.members(testing)
  })

  it('finds every planted fault with its first command', () => {
    expect(RELEASE_SUITES.map(({ name }) => name)).to.include.members(['long', 'planted'])
    const planting = filesOf('searches').filter((file) => /MUTANTS/.test(readFileSync(file, 'utf8')))
    expect(planting).to.deep.equal([])
  })

  it('has a part for each planted fault, which depends on the files that the fault changes', () => {
    const parts = partsOf('planted')
    expect(parts.map(({ name }) => basename(name, '.story'))).to.have.members(Object.keys(MUTANTS))
    expect(parts.find(({ name }) => name.includes('writes-not-synced'))!.only).to.include(
      'node/base/storage/database.ts',
    )
  })

  it('names only inputs that exist', () => {
    const parts = SUITES.flatMap(({ parts }) => parts?.() ?? [])
    expect(parts.flatMap(({ only }) => only ?? []).filter((path) => !existsSync(path))).to.deep.equal([])
  })

  it('has the time of each suite in the manual', () => {
    const [, section] = readFileSync('docs/internals/contributing.md', 'utf8').split('## The release check')
    expect([...section!.matchAll(/^\| `(\w+)` \| [\d.]+ \|/gm)].map(([, name]) => name)).to.deep.equal(names)
  })
})
