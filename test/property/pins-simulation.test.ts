import { expect } from 'chai'
import { newSeeds, rounds } from '../helpers/seeds.ts'
import { PIN_MUTANTS } from '../simulation/pins/mutants.ts'
import { simulatePins } from '../simulation/pins/run.ts'
import { inFull } from '../helpers/in-full.ts'

const SCHEDULES = rounds(10)
const HUNTED = 60
/** The first schedule in which it was found, where that is a late one: the search begins there. */
const FOUND = new Map([
  ['drop-without-check', 5],
  ['retry-starves', 19],
])

const run = (seed: number, mutant?: string) => simulatePins({ seed, mutant, verbose: false })
const replay = (seed: number, mutant = '') => `npm run simulate -- --pins --seeds 1 --seed ${seed} --trace ${mutant}`

describe('who holds what, under virtual time, faults and changing wishes', () => {
  it(`keeps every invariant in ${SCHEDULES} schedules, and comes to rest with every pin as it is to be`, async () => {
    for (const seed of newSeeds(SCHEDULES)) {
      const { violation } = await run(seed)
      expect(violation, replay(seed)).to.equal(undefined)
    }
  })

  inFull.it('replays byte for byte from its seed', async () => {
    const [first, second, other] = [await run(1), await run(1), await run(2)]
    expect(second).to.deep.equal(first)
    expect(other.hash).to.not.equal(first.hash)
  })

  for (const { name, what } of PIN_MUTANTS) {
    inFull.it(`tells the planted defect ${name}: ${what}`, async () => {
      const first = FOUND.get(name) ?? 1
      for (let seed = first; seed < first + HUNTED; seed++) if ((await run(seed, name)).violation !== undefined) return
      expect.fail(`${HUNTED} schedules hold with it`)
    })
  }
})
