import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { isCoreTest, listNeededExtras } from '../tools/runner/alone.ts'
import { filesOf } from '../tools/tiers.ts'

describe('a test that runs with only some extras', () => {
  /** Runs a script as mocha runs a test file. */
  function runWith(extras: string, script: string) {
    const args = ['--import', './test/tools/load-features.ts', '--input-type=module', '--eval', script]
    return spawnSync(process.execPath, args, {
      cwd: ROOT,
      env: { ...process.env, TEST_EXTRAS: extras },
      encoding: 'utf8',
    })
  }
  const listFeatures = (extras: string): string[] =>
    runWith(
      extras,
      `for (const { name } of (await import('./node/features.ts')).FEATURES) console.log(name)`,
    ).stdout.split('\n')

  it('has the features of the core and of those extras', () => {
    expect(listFeatures(''))
      .to.include.members(['pins', 'glyphs', 'memory', 'backup', 'recover'])
      .and.not.include('schemas')
    expect(listFeatures('state/schemas')).to.include.members(['pins', 'schemas']).and.not.include('tokens')
  })

  it('fails if it loads a file of another extra', () => {
    const { status, stderr } = runWith('', `await import('./node/extras/state/schemas/feature.ts')`)
    expect(status).to.equal(1)
    expect(stderr).to.include('this test runs without state/schemas')
  })

  it('starts a program that lacks the verbs of the others', () => {
    const env = { ...process.env, TEST_EXTRAS: 'state/schemas' }
    const run = (verb: string) =>
      spawnSync(process.execPath, [join(ROOT, 'test/tools/bin-alone.ts'), verb, 'ls', '--help'], {
        env,
        encoding: 'utf8',
      })
    expect(run('schema').stdout).to.include('kairos schema ls')
    expect(run('token').stdout).not.to.include('kairos token ls')
  })

  it('gets the extras that it uses, with those that they need', () => {
    const needed = listNeededExtras('test/integration/extras/state/etcd.test.ts')
    expect(needed).to.include.members(['state/etcd', 'state/kv', 'state/schemas']).and.not.include('files/folders')
  })

  it('gets none if it is a quick test of the core', () => {
    const core = filesOf('quick').filter(isCoreTest)
    expect(core).to.include('test/unit/files/pins/drain.test.ts').and.not.include('test/unit/errors.test.ts')
    expect(core.length).to.be.above(filesOf('quick').length / 2)
  })
})
