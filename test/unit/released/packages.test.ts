import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { ROOT } from '../../helpers/kairos.ts'
import { RELEASES } from '../../helpers/releases.ts'

type Manifest = Record<'dependencies' | 'devDependencies', Record<string, string>>

for (const release of RELEASES) {
  describe(`the packages of release ${release}`, () => {
    it('are all installed, for the tests that run its nodes', function () {
      const { status, stdout } = spawnSync('git', ['show', `${release}:package.json`], { cwd: ROOT, encoding: 'utf8' })
      // Without the history its nodes are not run either.
      if (status !== 0) return this.skip()
      const released = JSON.parse(stdout) as Manifest
      const today = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest
      const installed = Object.keys({ ...today.dependencies, ...today.devDependencies })
      expect(installed).to.include.members(Object.keys(released.dependencies))
    })
  })
}
