import { expect } from 'chai'
import { DamagedCell, type Harm } from '../../helpers/storage/damage-table.ts'

type Case = [kind: string, harm: Harm, refusals: string[]]

/** A few rows of the table of test/searches/damage.test.ts. */
const ALONE: Case[] = [
  ['cell/state/*.ldb', 'cut', []],
  ['cell/log/*.log', 'cut', ['E_CELL_LOG_CORRUPT']],
  ['blocks/index/*.log', 'cut', []],
  ['genesis', 'deleted', []],
]
const OF_THREE: Case[] = [['blocks/index/*.ldb', 'zeroed', []]]

for (const [title, names, cases] of [
  ['a lone node', ['one'], ALONE],
  ['a node of three', ['one', 'two', 'three'], OF_THREE],
] as const) {
  describe(`damaged files of ${title}`, () => {
    let cell: DamagedCell
    before(async () => (cell = await DamagedCell.open([...names], names.at(-1)!)))
    after(() => cell.close())

    for (const [kind, harm, refusals] of cases) {
      it(`${kind} ${harm}: ${refusals.length === 0 ? 'it heals itself' : 'it refuses, and its remedy works'}`, async () => {
        expect(await cell.survive(kind, harm)).to.deep.equal(refusals)
      })
    }
  })
}
