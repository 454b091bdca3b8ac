import { expect } from 'chai'
import { canCutPower } from '../helpers/cell/cell-power.ts'
import { PinNodeKills } from '../helpers/content/pin-node-kills.ts'

/** Many, and kills that leave what was not synced, in `npm test -- long`. */
describe('a real node whose power is cut while it adds, pins, unpins and sweeps', () => {
  it('keeps every acknowledged pin whole, though all that was not synced is gone, and gc takes all else', async function () {
    if (!canCutPower()) {
      console.warn('      skipped: strace is not here, or may not trace')
      return this.skip()
    }
    const kills = await PinNodeKills.open(1, {})
    try {
      await kills.stage.keeping(async () => {
        expect(await kills.cutPower(), 'bytes gone').to.be.greaterThan(0)
        expect(kills.acknowledged).to.be.greaterThan(0)
      })
    } finally {
      await kills.close()
    }
  })
})
