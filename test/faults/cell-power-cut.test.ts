import { expect } from 'chai'
import { canCutPower, cutPower } from '../helpers/cell/cell-power.ts'
import { CellWriters } from '../helpers/cell/cell-writers.ts'
import { RealCell } from '../helpers/cell/cell.ts'

/** All three of a cell, several times, in `npm test -- long`. */
describe('a power cut that takes the one real node of a cell', () => {
  it('loses nothing acknowledged, though all that was not synced is gone', async function () {
    if (!canCutPower()) {
      console.warn('      skipped: strace is not here, or may not trace')
      return this.skip()
    }
    const cell = await RealCell.of(1)
    const writers = new CellWriters(cell).start(8)
    try {
      await cell.stage.keeping(async () => {
        await cell.end('a')
        expect(await cutPower(cell, writers), 'bytes gone').to.be.greaterThan(0)
        await cell.run('a')
        expect(await writers.lost('a')).to.deep.equal([])
        expect(writers.acknowledged).to.be.greaterThan(0)
      })
    } finally {
      await writers.stop()
      await cell.close()
    }
  })
})
