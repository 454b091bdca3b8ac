import { expect } from 'chai'
import { hundredthsOf, isTiedClock, UNKNOWN_CLOCK } from '../../../../consensus/chain/clocks.ts'
import { ClockMeter, type Median } from '../../../../node/sensing/clocks/meter.ts'

const ROUND_MS = 8000

class Rounds {
  readonly meter: ClockMeter
  now = 0

  constructor(hasMaster = true) {
    this.meter = new ClockMeter(hasMaster)
  }

  /** @returns T_sync in hundredths */
  take(aheadMs: number, { boundMs = 1, meshOffsetMs = 0, median = [0, 0] as Median } = {}): number | undefined {
    this.meter.measure({ aheadMs, boundMs, meshOffsetMs }, (this.now += ROUND_MS))
    this.meter.sample(median, 0.95)
    return hundredthsOf(this.meter.value)
  }
}

describe('the T_sync of a clock', () => {
  it('is the cosine of its offset less the bound, and never wraps', () => {
    const offsets = [0, 300, -400, 1250, 2600, 10_000, -3_600_000]
    expect(offsets.map((ms) => new Rounds().take(ms))).to.eql([100, 98, 97, 71, 0, 0, 0])
    expect(new Rounds().take(400, { boundMs: 200 })).to.equal(99)
  })

  it('follows a fault within two rounds on a light node, and within six on a full node', () => {
    const fall = (rounds: Rounds) => [0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 1].map((on) => rounds.take(on * 4000)).slice(6)
    expect(fall(new Rounds(false))).to.eql([50, 0, 0, 0, 0, 0])
    expect(fall(new Rounds())).to.eql([67, 33, 25, 17, 8, 0])
  })

  it('keeps its value under jitter, also at the edge between two hundredths', () => {
    const rounds = new Rounds(false)
    const values = [150, 150, 170, 170, 150, 150, 170, 170].map((ms) => rounds.take(ms))
    expect(new Set(values).size).to.equal(1)
  })

  it('is unknown after a minute with a wide bound, and not wrong', () => {
    const rounds = new Rounds()
    rounds.take(0)
    const values = Array.from({ length: 8 }, () => rounds.take(9000, { boundMs: 251 }))
    expect(values).to.eql([...Array(7).fill(100), undefined])
    expect(rounds.meter).to.include({ value: UNKNOWN_CLOCK, offsetMs: undefined })
  })

  it('does not blame a clock while the median follows a step of mesh time', () => {
    const rounds = new Rounds()
    rounds.take(0)
    expect(rounds.take(-4000, { meshOffsetMs: 4000 })).to.equal(100)
    const followed = { meshOffsetMs: 4000, median: [-4000, -4000] as Median }
    expect([rounds.take(-4000, followed), rounds.take(-4000, followed)]).to.eql([100, 100])
  })
})

describe('the clock of a sole validator', () => {
  function compare(others: number[]) {
    const meter = new ClockMeter(true)
    meter.measure({ aheadMs: 0, boundMs: 0, meshOffsetMs: 0 }, 0)
    const median = meter.findMedian(others, 0)
    meter.sample(median, 0.95)
    return { meter, median, t: hundredthsOf(meter.value), isTied: isTiedClock(meter.value) }
  }

  it('is outvoted by two machines that agree', () => {
    expect(compare([-4000, -4001])).to.include({ t: 0, isTied: false })
    expect(compare([-4000, 1])).to.include({ t: 100 })
  })

  it('shares the T of the difference with a second machine, and neither is blamed', () => {
    const { median, t, isTied } = compare([1251])
    const other = new Rounds()
    expect([t, isTied, other.take(1251, { median }), isTiedClock(other.meter.value)]).to.eql([71, true, 71, true])
  })

  it('has no T_sync alone, and keeps the median of sleeping machines for twenty minutes', () => {
    expect(compare([]).t).to.equal(undefined)
    const { meter } = compare([5])
    expect([meter.findMedian([], 1_200_000), meter.findMedian([], 1_200_001)]).to.eql([[0, 5], undefined])
  })
})
