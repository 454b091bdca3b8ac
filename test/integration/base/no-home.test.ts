import { expect } from 'chai'
import { spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { BIN } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'

/** This is what Node does for a user who has neither an account nor HOME. */
const NO_HOME = `require('node:os').homedir = () => { throw new Error('uv_os_homedir returned ENOENT') }
require('node:module').syncBuiltinESMExports()`

describe('a user without a home directory', () => {
  it('can use a node that --path names, and is told to name one otherwise', async () => {
    const stage = await Stage.open()
    try {
      await writeFile(stage.path('no-home.cjs'), NO_HOME)
      const kairos = (...args: string[]) =>
        spawnSync(process.execPath, ['-r', stage.path('no-home.cjs'), BIN, ...args], { env: {}, encoding: 'utf8' })
      const path = ['--path', stage.path('one')]
      expect(kairos(...path, 'init', '--profile', 'test').status).to.equal(0)
      expect(kairos(...path, 'doctor').stdout).to.contain('The node is not running')
      expect(kairos('status').stderr).to.match(/^error E_USAGE: this user has no home directory.*--path/s)
    } finally {
      await stage.close()
    }
  })
})
