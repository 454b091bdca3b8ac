import { expect } from 'chai'
import { laterSeeds, rounds } from '../helpers/seeds.ts'
import { replayOf } from '../simulation/mesh/command.ts'
import { OPTIONS } from '../simulation/mesh/options.ts'
import { simulateMesh } from '../simulation/mesh/run.ts'

const SCHEDULES = rounds(60)

describe('whole meshes, for long', function () {
  this.timeout(0)

  for (const nodes of [4, 7, 10]) {
    it(`of ${nodes} keep every invariant in ${SCHEDULES} schedules`, async () => {
      const all: string[] = []
      for (const seed of laterSeeds(SCHEDULES)) {
        const { violation, reached } = await simulateMesh({ ...OPTIONS, nodes, seed })
        expect(violation, replayOf({ ...OPTIONS, nodes, seed })).to.equal(undefined)
        all.push(...reached)
      }
      for (const what of ['summaries', 'mesh', 'frequency', 'dissent', 'clocks'])
        expect(all.filter((one) => one === what).length, what).to.be.above(SCHEDULES / 4)
    })
  }
})
