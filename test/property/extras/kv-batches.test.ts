import { expect } from 'chai'
import * as fc from 'fast-check'
import { Draft } from '../../../consensus/cell-state/draft.ts'
import { initialState, layered, root, type Tree } from '../../../consensus/cell-state/index.ts'
import { applyBatch } from '../../../consensus/kv/commands.ts'
import { KeyView, LIMITS, MAX_HISTORY_EVENTS } from '../../../consensus/kv/index.ts'
import { saveMeta } from '../../../consensus/kv/writer.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'

const key = fc.nat(5).map((number) => Uint8Array.of(97 + number))
const value = fc.constantFrom(1, 600).map((size) => new Uint8Array(size))
const put = fc.record({ type: fc.constant('put'), key, value })
const refused = { type: 'put', key: Uint8Array.of(1), ignoreValue: true }
const request = fc.oneof(
  { arbitrary: put, weight: 5 },
  fc.record({ type: fc.constant('deleteRange'), key, rangeEnd: fc.constant(Uint8Array.of(0)) }),
  fc.record({ type: fc.constant('compact'), revision: fc.nat(30) }),
  fc.constant({ type: 'sweep' }),
  put.map((first) => ({ type: 'txn', compare: [], success: [first, refused], failure: [] })),
)

function applied(tree: Tree, requests: object[]): Tree {
  const draft = new Draft(tree, 1, 0)
  const writes = requests.map((one) => ({ body: encode(one) }))
  applyBatch(draft, 'abcdefgh', writes, { ...LIMITS, deletedAtOnce: 1 })
  return draft.tree
}

describe('the requests of one command', () => {
  it('trim a full history just as they would in commands of their own', async () => {
    const property = fc.property(
      fc.array(put, { minLength: 1, maxLength: 8 }),
      fc.array(request, { minLength: 10, maxLength: 40, size: 'max' }),
      (earlier, requests) => {
        const full = new Draft(applied(layered(initialState().tree), earlier), 1, 0)
        saveMeta(full, { ...new KeyView(full.tree).meta, events: MAX_HISTORY_EVENTS })
        const apart = requests.reduce((tree, one) => applied(tree, [one]), full.tree)
        expect(String(root(applied(full.tree, requests)))).to.equal(String(root(apart)))
      },
    )
    await fc.assert(property, { seed: SEED, numRuns: rounds(300, 30) })
  })
})
