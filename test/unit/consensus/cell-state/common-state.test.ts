import { expect } from 'chai'
import { findCommonState, recordFork } from '../../../../consensus/cell-state/common-state.ts'
import { entries, initialState, nextGeneration, set, stateOf } from '../../../../consensus/cell-state/index.ts'
import { appliedRecord, KEY } from '../../../../consensus/cell-state/records.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { bytes, peer } from './cell.ts'

/** Writes the keys with one entry of the log. All entries have the same time, so that no time can tell them apart. */
function write(tree, ...keys: string[]) {
  const next = set(tree, KEY.applied, appliedRecord.encode([stateOf(tree).applied.index + 1, 1, 0]))
  return keys.reduce((all, key) => set(all, key, bytes(1)), next)
}

function recover(tree, id: number, committed = tree) {
  const start = { by: peer('A'), time: 0, cause: 'recover', id: bytes(id), incarnation: bytes(2) } as const
  return recordFork(nextGeneration(stateOf(tree), start).tree, committed)
}

describe('the common state of two histories', () => {
  const shared = () => write(initialState().tree, 'pin/shared')
  const listCommon = (own, other) =>
    [findCommonState(own, other), findCommonState(other, own)].map(
      (common) => common && ['shared', 'old', 'new'].filter((cid) => common.has(`pin/${cid}`)).join(),
    )

  it('is the state from which the first of them has left, however often they were recovered since', () => {
    const old = write(shared(), 'pin/old')
    const twice = recover(write(recover(shared(), 1), 'pin/new'), 2)
    for (const other of [old, recover(old, 3)]) expect(listCommon(twice, other)).to.deep.equal(['shared', 'shared'])
  })

  it('lies in their last common generation', () => {
    const later = write(recover(shared(), 1), 'pin/old')
    expect(listCommon(recover(later, 2), write(later, 'pin/new'))).to.deep.equal(['shared,old', 'shared,old'])
  })

  it('lacks what the survivor had applied without a commit', () => {
    const survivor = recover(write(shared(), 'pin/new'), 1, shared())
    expect(listCommon(survivor, write(write(shared(), 'pin/old')))).to.deep.equal(['shared', 'shared'])
  })

  it('is unknown after more recoveries than a state remembers', () => {
    const often = [1, 2, 3, 4, 5].reduce((tree, id) => recover(tree, id), shared())
    expect([...entries(often, { prefix: 'meta/fork/' })]).to.have.length(4)
    expect(listCommon(often, write(shared(), 'pin/old'))).to.deep.equal([undefined, undefined])
  })

  inFull.it('claims nothing about the entries of a map beyond its limit', function () {
    this.timeout(60_000)
    const keys = Array.from({ length: 32_769 }, (_, at) => `feature/names/${100_000 + at}`)
    const large = write(shared(), 'feature-use/names', ...keys)
    const { has, lacks } = findCommonState(recover(large, 1), write(large))!
    expect([has(keys.at(-2)!, bytes(1)), has(keys[0]!, bytes(2))]).to.deep.equal([true, false])
    expect([has(keys.at(-1)!), lacks(keys.at(-1)!), lacks('feature/schemas/x')]).to.deep.equal([false, false, true])
  })
})
