import { expect } from 'chai'
import { existsSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { MUTANTS } from '../simulation/world/mutants.ts'
import { SUITES } from '../tools/release/suites.ts'
import { TIERS } from '../tools/tiers.ts'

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
    expect([...named, 'test:full', 'test:interop', 'check:release']).to.include.members(testing)
  })

  it('runs the long tier before the packaging', () => {
    expect(names.slice(names.indexOf('planted') + 1)).to.have.members([
      'models',
      'containers',
      'desktop',
      'windows',
      'appliance',
    ])
    expect(names.indexOf('long')).to.be.below(names.indexOf('planted'))
  })

  it('has a part for each planted fault, which depends on the files that the fault changes', () => {
    const parts = partsOf('planted')
    expect(parts.map(({ name }) => basename(name, '.story'))).to.have.members(Object.keys(MUTANTS))
    expect(parts.find(({ name }) => name.includes('writes-not-synced'))!.only).to.include(
      'node/base/storage/database.ts',
    )
  })

  it('names only inputs that exist', () => {
    const parts = names.slice(names.indexOf('planted')).flatMap(partsOf)
    expect(parts.flatMap(({ only }) => only!).filter((path) => !existsSync(path))).to.deep.equal([])
  })

  it('has the time of each suite in the manual', () => {
    const [, section] = readFileSync('docs/internals/contributing.md', 'utf8').split('## The release check')
    expect([...section!.matchAll(/^\| `(\w+)` \| [\d.]+ \|/gm)].map(([, name]) => name)).to.deep.equal(names)
  })
})
