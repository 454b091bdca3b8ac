import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { Household } from '../helpers/cell/household.ts'

describe('a backup of a cell with lost pins', function () {
  this.timeout(300_000)

  it('searches once for all of them, takes what the other members have, and does not count as whole', async () => {
    const mesh = await Household.open()
    try {
      await mesh.found('desk')
      await mesh.join('tower', 'desk')
      for (let at = 0; at < 40; at++)
        await mesh.succeeds('desk', 'pin', 'add', CID.createV1(0x55, await sha256.digest(Buffer.of(at))).toString())
      const once = ['--pin', '--wait', '--rmin', '1', '--rmax', '1']
      for (let at = 0; at < 8; at++) await mesh.stage.did('desk', ['add', '-', ...once], { input: `held ${at}` })
      const args = ['backup', '--json', '-o', mesh.stage.path('backup'), '--timeout', '50s']
      const { code, stdout, stderr } = await mesh.stage.kairos('tower', args, { timeoutMs: 100_000 })
      expect(code, stderr).to.equal(5)
      expect(JSON.parse(stdout)).to.include({ incompletePins: 40 }).and.have.property('blocks').at.least(8)
      expect((await mesh.kairos('tower', 'doctor', '--all')).stdout).to.contain('no complete backup')
    } finally {
      await mesh.close()
    }
  })
})
