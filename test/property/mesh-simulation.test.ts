import { expect } from 'chai'
import { newSeeds, rounds } from '../helpers/seeds.ts'
import { replayOf } from '../simulation/mesh/command.ts'
import { meshMutantOf } from '../simulation/mesh/mutants.ts'
import { OPTIONS, type MeshScheduleOptions } from '../simulation/mesh/options.ts'
import { huntMesh, simulateMesh } from '../simulation/mesh/run.ts'
import { inFull } from '../helpers/in-full.ts'

/** Of four nodes, one alone decides. It passes on extensions that nobody else takes, or none, which could halt the mesh. */
const ONCE_FAILED = [122, 224, 511_569_626]
const BUDGET_MS = 60_000

/** About one in thirty-five forks; `--mesh --faulty 2` shows more. */
const FORKS_WITHIN = 300

/** Schedules in which these were found: the search goes on from there. All that are planted are in `npm test -- long`. */
const FORK = 57
const MUTANTS = {
  'publish-before-durable': 1,
  'report-left-out': 54,
  'signers-counted-twice': 11,
}

async function holds(options: MeshScheduleOptions): Promise<void> {
  expect((await simulateMesh(options)).violation, replayOf(options)).to.equal(undefined)
}

describe('whole meshes under virtual time, network and disk', () => {
  for (const [nodes, faulty, schedules] of [
    [4, 'one', rounds(6)],
    [7, 'two', 3],
    [10, 'three', 2],
  ] as const) {
    // Each schedule of a larger mesh takes about a second.
    const define = nodes === 4 ? it : inFull.it
    define(
      `of ${nodes} keep one valid chain in ${schedules} schedules, whatever ${faulty} of them do, and go on once healed`,
      async () => {
        for (const seed of newSeeds(schedules)) await holds({ ...OPTIONS, nodes, seed })
      },
    )
  }

  it('fork with two of four at fault: the simulation would see it', async () => {
    const isFork = async (seed: number): Promise<boolean> =>
      (await simulateMesh({ ...OPTIONS, seed, faulty: 2 })).violation?.invariant === 'agreement'
    let seed = FORK
    while (seed <= FORKS_WITHIN && !(await isFork(seed))) seed++
    expect(seed).to.be.at.most(FORKS_WITHIN)
  })

  inFull.it('replay byte for byte from their seed', async () => {
    for (const seed of newSeeds(2)) {
      const [first, second] = [await simulateMesh({ ...OPTIONS, seed }), await simulateMesh({ ...OPTIONS, seed })]
      expect(second).to.deep.equal(first)
      expect((await simulateMesh({ ...OPTIONS, seed: seed + 50 })).hash).to.not.equal(first.hash)
    }
  })

  for (const [mutant, seed] of Object.entries(MUTANTS)) {
    inFull.it(`tell the planted defect ${mutant}`, async () => {
      expect(await huntMesh({ ...OPTIONS, seed, lie: meshMutantOf(mutant).lie, mutant }, BUDGET_MS))
        .to.have.property('violation')
        .that.is.an('object')
    })
  }

  inFull.it('hold in the schedules that once failed', async () => {
    for (const seed of ONCE_FAILED) await holds({ ...OPTIONS, seed })
  })
})
