import { expect } from 'chai'
import { rounds, SEED } from '../helpers/seeds.ts'
import { DamagedCell, DATABASES, HARMS, KINDS, type Harm } from '../helpers/storage/damage-table.ts'

const THREE = ['one', 'two', 'three']
const CELLS: [title: string, names: string[], victim: string, kinds: string[]][] = [
  ['a lone node', ['one'], 'one', KINDS.filter((kind) => kind !== 'certificate')],
  ['a node of three', THREE, 'three', KINDS],
  [
    'the founder and only validator of three',
    THREE,
    'one',
    KINDS.filter((kind) => /^(db|cell\/log|mesh).*\.log$/.test(kind)),
  ],
]

/** Each kind of file gets one harm, which changes with the cell and the seed. `TEST_ROUNDS=3` runs the whole table. */
function chooseHarms(turn: number): Harm[] {
  return (Object.keys(HARMS) as Harm[]).filter((_, at, all) => (SEED + turn + at) % all.length < rounds(1))
}

for (const [cellAt, [title, names, victim, kinds]] of CELLS.entries()) {
  describe(`every kind of file of ${title}`, () => {
    let cell: DamagedCell | undefined
    afterEach(async function () {
      if (this.currentTest?.isPassed() === true) return
      await cell?.close()
      cell = undefined
    })
    after(() => cell?.close())

    for (const [kindAt, kind] of [...kinds, ...DATABASES].entries()) {
      for (const harm of DATABASES.includes(kind) ? ['deleted' as const] : chooseHarms(cellAt + kindAt)) {
        it(`${kind} ${harm}: the node is whole, by itself or after its remedy`, async () => {
          cell ??= await DamagedCell.open(names, victim)
          expect(await cell.survive(kind, harm)).not.to.include('E_STORAGE_IO')
        })
      }
    }
  })
}
