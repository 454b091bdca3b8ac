import { expect } from 'chai'
import { globSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { FEATURES, findFeatureTests } from '../tools/runner/features.ts'
import { filesOf, isSampled, TIERS } from '../tools/tiers.ts'

const withoutSlowGroups = (source) => source.replaceAll(/^( *)inFull\.describe\(.*?^\1\}\)/gms, '')

describe('the tiers of the tests', () => {
  it('have every test file once, except that full repeats those that quick samples', () => {
    const sampled = filesOf('quick').filter(isSampled)
    expect(sampled).to.include.members(['test/property/simulation.test.ts', 'test/unit/import-rules.test.ts'])
    expect(Object.keys(TIERS).flatMap(filesOf).toSorted()).to.deep.equal([...filesOf('.'), ...sampled].toSorted())
  })

  it('are sampled only by test files, because full would not find a sample in a module that they import', () => {
    const modules = globSync('test/{helpers,property,unit}/**/*.ts').filter((file) => !file.endsWith('.test.ts'))
    expect(modules.filter(isSampled).map((file) => basename(file))).to.deep.equal(['in-full.ts'])
  })

  it('leave some tests of every feature in quick', () => {
    const quick = new Set(filesOf('quick'))
    const runsInQuick = (file) => quick.has(file) && /^ +it\(/m.test(withoutSlowGroups(readFileSync(file, 'utf8')))
    expect(FEATURES.filter((folder) => !findFeatureTests(folder).some(runsInQuick))).to.deep.equal([])
  })

  it('can be run for one feature, whichever it is', () => {
    expect(findFeatureTests('pins')).to.include.members([
      'test/unit/files/pins/drain.test.ts',
      'test/integration/files/pin-rights.test.ts',
    ])
    expect(findFeatureTests('pins')).not.to.include('test/unit/app/ping.test.ts')
    expect(findFeatureTests('node/extras/compute/models/')).to.include('test/integration/extras/compute/models.test.ts')
    expect(findFeatureTests('nonesuch')).to.deep.equal([])
    expect(FEATURES.filter((folder) => findFeatureTests(folder).length === 0)).to.deep.equal([])
  })

  it('run in the workflow, which has every step of .ci/run once', () => {
    const [, steps] = /^steps=\((.*)\)$/m.exec(readFileSync('.ci/run', 'utf8'))!
    const [, jobs] = /^ +names: \[(.*)\]$/m.exec(readFileSync('.github/workflows/ci.yml', 'utf8'))!
    expect(jobs.split(/,? /)).to.have.members(steps.split(' '))
  })

  it('are shown in the manual with their folders', () => {
    const manual = readFileSync('docs/internals/contributing.md', 'utf8')
    for (const [name, { folders }] of Object.entries(TIERS))
      expect(manual).to.include(`| \`${name}\` | \`${Object.keys(folders).join('`, `')}\` |`)
  })
})
