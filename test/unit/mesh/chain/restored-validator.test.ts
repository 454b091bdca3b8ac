import { expect } from 'chai'
import { validatorOn } from '../../../helpers/chain/restored-validator.ts'

describe('a validator that was restored from an older copy', () => {
  for (const signed of [[true], [true, true], [true, true, true], [true, false], [true, false, false, false]])
    it(`abstains from the epoch after the last one, if its signatures are ${signed.join(', ')}`, async () => {
      const validator = validatorOn({ epochs: 1, wal: 1 })
      await validator.fetch(...signed.slice(0, 1))
      if (signed.length > 1) await validator.fetch(...signed.slice(1))
      await validator.release()
      expect(validator.isVoting()).to.equal(false)
      await validator.fetch(false)
      expect(validator.isVoting()).to.equal(true)
    })

  it('goes on fetching epochs when a recovery has moved its log ahead', async () => {
    const disk = { epochs: 1, wal: 1 }
    const validator = validatorOn(disk)
    await validator.fetch(true)
    disk.wal = 20
    await validator.fetch(false)
    expect(disk).to.eql({ epochs: 3, wal: 20 })
  })

  it('votes at once if no epoch has a signature that it does not know', async () => {
    const validator = validatorOn({ epochs: 0, wal: 1 })
    await validator.fetch(true, false, false)
    await validator.release()
    expect(validator.isVoting()).to.equal(true)
  })
})
