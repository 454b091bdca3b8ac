import { expect } from 'chai'
import { Edits } from '../../../node/extras/files/folders/sync/direct/edits.ts'
import { Return } from '../../../node/extras/files/folders/sync/direct/return.ts'
import { AtOnce, InTurn, play } from '../../helpers/content/folder-stories.ts'
import { inFull } from '../../helpers/in-full.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'

/** Each defect replaces one method, and names the story that must notice it. */
const DEFECTS: Record<string, [typeof InTurn | typeof AtOnce, object, string, (original: any) => unknown]> = {
  'the return ignores the commits of other devices': [InTurn, Return.prototype, 'rebase', () => async () => {}],
  'no path waits for another device': [InTurn, Return.prototype, 'findWaiting', () => async () => {}],
  'a device takes a file that rests on another version': [
    AtOnce,
    Edits.prototype,
    'current',
    (current) =>
      function (this: Edits, path: string) {
        const revision = current.call(this, path)
        return revision.author === '' ? { ...revision, vector: { ['0'.repeat(16)]: 1 } } : revision
      },
  ],
}

describe('direct sync in a simulation', function () {
  this.timeout(rounds(300_000, 300_000))

  it('leaves no conflict copy and brings nothing back if the edits follow each other', async () => {
    for (let seed = SEED; seed < SEED + rounds(25, 1); seed++) await play(InTurn, seed)
  })

  it('loses no edit and ends equal under edits at once, kills, removals and rollbacks', async () => {
    for (let seed = SEED; seed < SEED + rounds(25, 1); seed++) await play(AtOnce, seed)
  })

  it('makes no conflict copy of an outdated file whose content another device has written anew', () =>
    play(InTurn, 6405))

  for (const [defect, [Kind, owner, method, plant]] of Object.entries(DEFECTS)) {
    inFull.it(`notices when ${defect}`, async () => {
      const original = owner[method]
      let failure: Error | undefined
      owner[method] = plant(original)
      try {
        for (let seed = 1; seed <= 200 && failure === undefined; seed++)
          await play(Kind, seed).catch((error: Error) => (failure = error))
      } finally {
        owner[method] = original
      }
      expect(failure?.message).to.match(/lost edits|the last edits/)
    })
  }
})
