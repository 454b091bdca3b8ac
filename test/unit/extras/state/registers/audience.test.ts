import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { createMayRead } from '../../../../../node/extras/state/registers/audience.ts'
import {
  holds,
  missingEntries,
  missingRemovals,
  serveReplicas,
  spacesOf,
} from '../../../../../node/extras/state/registers/compare.ts'
import { signRemoval } from '../../../../../node/extras/state/registers/removals.ts'
import { Spaces } from '../../../../../node/extras/state/registers/spaces.ts'
import { askHandlers } from '../../../../helpers/network/callee.ts'
import { Fuse, MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'

const [KEPT, GONE] = ['kept', 'gone'].map((name) => ({ name, writers: ['alpha', 'beta'] }))
const open = () => new Spaces(new MemorySublevel(new Map(), new Fuse()), () => undefined)

describe('a replica of registers', () => {
  it('answers only the full and light nodes of the writers, and shows all removals only to its cell', async () => {
    const [held, fresh] = [open(), open()]
    const { id } = await held.define(KEPT, 'alpha')
    const removal = await signRemoval(await generateKeyPair('Ed25519'), await held.define(GONE, 'alpha'), 1)
    await held.merge(held.removals, [removal])
    const mayRead = createMayRead({ membership: { self: { cell: 'alpha' } } })
    async function countSeen(cell: string, role: string) {
      const ask = askHandlers(serveReplicas(held, (_, space) => mayRead({ cell, role }, space)))
      const removals = [missingRemovals(fresh, [GONE], ask), missingEntries(fresh.removals, ask)]
      const counts = await Promise.all(removals.map(async (found) => (await Array.fromAsync(found)).flat().length))
      return [(await spacesOf(ask)).length, Number(await holds(id, ask)), ...counts]
    }
    for (const role of ['full', 'light']) {
      expect(await countSeen('alpha', role)).to.eql([1, 1, 1, 1])
      expect(await countSeen('beta', role)).to.eql([1, 1, 1, 0])
      expect(await countSeen('gamma', role)).to.eql([0, 0, 0, 0])
    }
    for (const cell of ['alpha', 'beta'])
      for (const role of ['witness', 'relay']) expect(await countSeen(cell, role)).to.eql([0, 0, 0, 0])
  })
})
