import assert from 'node:assert/strict'
import { findHealing, takeCensus, type CensusInit } from '../../../../node/files/pins/copies/census.ts'
import { planText } from '../../../../node/files/pins/text.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cellOf, cidOf, pin } from '../../consensus/cell-state/pins.ts'

const { signal } = new AbortController()
const WHOLE = { status: 'pinned', attempts: 0 }
const FETCHING = { status: 'pinning', attempts: 0 }

/** A cell of two with one pin, as A sees it. */
function observe(...seen: [own: object, other: object]): CensusInit {
  const cell = cellOf('AB')
  pin(cell, 0, {})
  const copies = seen.map((copy, at) => ({ ...copy, peerId: peer('AB'[at]) }))
  return {
    cell,
    mesh: { self: peer('A'), nameOf: String, isConnected: () => true },
    observer: { statuses: async () => [{ cid: cidOf(0), copies }] },
    proofs: { badCopies: () => [] },
    own: { pinned: 0, underWay: 1, failed: 0 },
    leaving: new Set(),
  } as never
}

describe('pins: the count of copies', () => {
  it('takes damage for healing only while another copy is whole and no fetch has failed', async () => {
    const find = (own: object, other: object) => findHealing(observe(own, other), [cidOf(0)], signal)
    assert.deepEqual(await find(FETCHING, WHOLE), [cidOf(0)])
    assert.deepEqual(await find(FETCHING, FETCHING), [])
    assert.deepEqual(await find({ ...FETCHING, attempts: 1 }, WHOLE), [])
  })

  it('does not say that content which nobody sends is being copied', async () => {
    const findGap = async (copy: object) => (await takeCensus(observe(copy, copy), signal)).lacking[0].gap
    assert.equal(await findGap(FETCHING), 'fetching')
    assert.equal(await findGap({ ...FETCHING, reason: { code: 'no_providers' } }), 'seeking')
  })

  it('says in a plan that only some pins were counted', () => {
    const plan = { moves: [], short: [], more: 0, names: {} }
    assert.doesNotMatch(planText(plan), /counted/)
    assert.match(planText({ ...plan, counted: 20_000 }), /first 20000 pins were counted/)
  })
})
