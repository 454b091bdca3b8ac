import { expect } from 'chai'
import type { CellState } from '../../../../node/mesh/cell/types.ts'
import { OwnNames } from '../../../../node/files/names/own-names.ts'
import { NameState } from '../../../helpers/content/fake-names.ts'
import { rawBlock } from '../../../helpers/content/pin-fixtures.ts'
import { peer } from '../../consensus/cell-state/cell.ts'

describe('names of a cell', () => {
  it('are never called like a cell of the mesh, not those of a file either', async () => {
    const state = new NameState()
    const submit = async ({ type, ...fields }: { type: string }) => state.run(type, fields)
    const cell = { submit, tree: state.state.tree, read: async () => {} }
    const own = new OwnNames(cell as unknown as CellState, peer('one'), String, (name) => name === 'alpha')
    const version = { cid: rawBlock('1').cid.toString(), by: peer('one'), time: '2026-01-01T00:00:00Z' }
    const rows = ['alpha', 'site'].map((name) => ({ type: 'name' as const, name, versions: [version] }))
    const { imported, refused } = await own.import(rows)
    expect([imported, refused.map(({ name }) => name)]).to.deep.equal([1, ['alpha']])
    expect(() => own.checkNew('alpha')).to.throw('alpha is the name of a cell')
  })
})
