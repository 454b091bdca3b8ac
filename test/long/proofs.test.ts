import { spawnSync } from 'node:child_process'
import { expect } from 'chai'
import { MODELS } from '../proofs/models.ts'

describe('the models with larger bounds', () => {
  for (const name of Object.keys(MODELS))
    it(`${name} keeps its properties, and explains twenty times as many runs`, () => {
      const args = ['test/tools/prove.ts', name, '--large']
      const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
      expect(status, stdout + stderr).to.equal(0)
    }).timeout(3_600_000)
})
