import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { FEATURES, findFeatureTests } from '../tools/runner/features.ts'
import { filesOf, TIERS } from '../tools/tiers.ts'

describe('the tiers of the tests', () => {
  it('have every test file exactly once', () => {
    expect(Object.keys(TIERS).flatMap(filesOf).toSorted()).to.deep.equal(filesOf('.'))
  })

  it('can be run for one feature, whichever it is', () => {
    expect(findFeatureTests('pins')).to.include.members([
      'test/unit/files/pins/drain.test.ts',
      'test/integration/files/pin-rights.test.ts',
    ])
    expect(findFeatureTests('pins')).not.to.include('test/unit/app/ping.test.ts')
    expect(findFeatureTests('node/compute/models/')).to.include('test/integration/compute/models.test.ts')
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
