import assert from 'node:assert/strict'
import { MUTANTS } from '../faults/membership/mutants.ts'
import { runSeed } from '../faults/membership/run.ts'
import { Checkout } from '../helpers/checkout.ts'
import { SEED } from '../helpers/seeds.ts'

const MINUTES = Number(process.env['MEMBERSHIP_MINUTES'] ?? 10)
/** Each step needs a motion, and an operator may make only four in 256 epochs. */
const STEPS = 5

describe('the members of a mesh under random operations and kills', function () {
  this.timeout((MINUTES + 20) * 60_000)

  it(`keep their writes, their chain and their right to invite for ${MINUTES} minutes`, async () => {
    const endMs = performance.now() + MINUTES * 60_000
    for (let seed = SEED; performance.now() < endMs; seed++) {
      console.log(`      seed ${seed}`)
      await runSeed(seed, { steps: STEPS, endMs })
    }
  })

  // The dice seldom choose this action, because it needs a third operator.
  it('go on without an operator that is lost', () =>
    runSeed(SEED, { operators: 3, steps: [[['lose an operator', 2]]] }))

  for (const { fault, changes, steps, failure } of MUTANTS)
    it(`are found to fail if ${fault}`, async () => {
      const mutant = await Checkout.ofToday()
      try {
        for (const [file, from, to] of changes)
          await mutant.change(file, (text) => {
            assert.ok(text.includes(from), `${file} has changed, so its mutant must change too`)
            return text.replace(from, to)
          })
        await assert.rejects(runSeed(SEED, { steps, bin: mutant.bin, patienceMs: 120_000 }), failure)
      } finally {
        await mutant.remove()
      }
    })
})
