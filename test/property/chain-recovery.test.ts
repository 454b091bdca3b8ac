import { expect } from 'chai'
import { newSeeds } from '../helpers/seeds.ts'
import { ACCIDENTS, simulateAbandonment, simulateRecovery } from '../simulation/mesh/recovery-schedule.ts'
import { inFull } from '../helpers/in-full.ts'

describe('recoveries of a halted chain under virtual time, with partitions, liars and lost nodes that return at any moment', () => {
  for (const accident of ACCIDENTS) {
    inFull.it(`give their followers one epoch at each height, and the chain goes on (${accident})`, async () => {
      for (const seed of newSeeds(4))
        expect((await simulateRecovery(accident, seed)).violation, `seed ${seed}`).to.equal(undefined)
    })
  }

  inFull.it('finish when a liar has made two signers sign at neighbouring heights', async () => {
    expect((await simulateRecovery('liar', 70)).violation).to.equal(undefined)
  })

  inFull.it('finish when the member with the last epoch was still catching up', async () => {
    expect((await simulateRecovery('validator', 33_120_701)).violation).to.equal(undefined)
  })

  inFull.it('name the precommitted block that is final at a lost node only', async () => {
    expect(await simulateAbandonment(1)).to.include({ violation: undefined, hasAbandoned: true })
  })
})
