import { expect } from 'chai'
import { inspect } from '../lifetime/inspection.ts'
import { SHORT_LIFE, testLife, WHOLE_LIFE } from '../lifetime/lives.ts'
import type { Fault } from '../lifetime/program.ts'
import { World } from '../lifetime/world.ts'

const SYMPTOMS: Record<Fault, RegExp> = {
  'no catching up': /light-\d+ follows the chain/,
  'one guessed time': /an ended token works after a long pause/,
  'checkpoints in doubt': /broken: a deleted file can be restored/,
  'an unguarded old date': /doctor on beta/,
}

describe('a mesh of three operators that lives for three years', function () {
  testLife(this, WHOLE_LIFE)
})

describe('the short lifetime test', function () {
  this.timeout(900_000)

  for (const [fault, symptom] of Object.entries(SYMPTOMS))
    it(`finds the planted fault "${fault}"`, async () => {
      const world = await World.open(fault as Fault)
      const live = async (): Promise<string> => {
        for (const [, stage] of SHORT_LIFE) await stage(world).then(() => inspect(world))
        return 'nothing was found'
      }
      expect(
        await live()
          .catch(String)
          .finally(() => world.mesh.close()),
      ).to.match(symptom)
    })
})
