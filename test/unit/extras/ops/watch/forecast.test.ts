import { Readable } from 'node:stream'
import { expect } from 'chai'
import { gaussian, mulberry32 } from '../../../../../node/sensing/inputs/ingest/index.ts'
import { forecastOf } from '../../../../../node/extras/ops/forecast/document.ts'
import { fillingOf, forecastSeries, readRecording } from '../../../../../node/extras/ops/prediction/index.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const HOUR_MS = 3_600_000
const daily = (at) => 100 + 10 * Math.sin((2 * Math.PI * at) / 24)
const series = (length, of) => Array.from({ length }, (_, at) => of(at))
const options = { horizon: 24, seasons: [24, 168] }

describe('forecasts', () => {
  it('follow a daily rhythm across gaps, with intervals that hold as often as they say', () => {
    const random = mulberry32(3)
    const values = series(960, (at) => (at % 37 === 0 || at > 956 ? NaN : daily(at) + gaussian(random)))
    const { point, lower, upper, coverage } = forecastSeries(values, options)
    for (const [at, value] of point.entries()) {
      expect(value).to.be.closeTo(daily(960 + at), 2.5)
      expect(upper[at] - lower[at]).to.be.within(3, 8)
    }
    expect(coverage.held / coverage.of).to.be.within(0.9, 0.99)
  })

  inFull.it('give finite numbers for every horizon that they accept', () => {
    const random = mulberry32(5)
    for (let round = 0; round < 150; round++) {
      const values = series(16 + round, () => (random() < 0.15 ? NaN : gaussian(random)))
      const subject = { name: 'x', kind: 'other', stepMs: 600_000, endMs: 0, values, seasons: [2 + (round % 30)] }
      if (values.filter(Number.isFinite).length < 15 || values.slice(-3).every(Number.isNaN)) continue
      const { lower, upper } = forecastOf(subject, undefined)
      expect([...lower, ...upper].every(Number.isFinite), `round ${round}`).to.equal(true)
    }
  })

  it('refuse a horizon beyond a third of the history', () => {
    expect(() => forecastSeries(series(71, daily), options)).to.throw(/three times/)
    expect(
      forecastSeries(
        series(72, () => 7),
        options,
      ).upper,
    ).to.eql(series(24, () => 7))
  })

  it('say when a disk fills, also on a young node, but not after a single large file', () => {
    const disk = (of) => ({ values: series(48, of), stepMs: 300_000, limit: 1000 })
    const { earliestMs, latestMs } = fillingOf(
      disk((at) => 5 * at + (at % 3)),
      24 * HOUR_MS,
    )
    expect(earliestMs / HOUR_MS).to.be.within(10, 12.75)
    expect(latestMs / HOUR_MS).to.be.within(12.6, 16)
    expect(
      fillingOf(
        disk((at) => (at < 46 ? 10 : 400)),
        24 * HOUR_MS,
      ),
    ).to.equal(undefined)
    const subject = { ...disk((at) => 5 * at), name: 'disk', kind: 'disk', endMs: 0 }
    expect(forecastOf(subject, undefined).action).to.match(/^full in 12\.8 h: raise `content.quota_bytes`/)
  })
})

describe('a recording', () => {
  const read = (text, flags = {}) =>
    readRecording('-', flags, {
      stdin: Readable.from([Buffer.from(text)]),
      signal: new AbortController().signal,
      note() {},
    })

  it('finds its times, and has gaps where rows or values are missing', async () => {
    const rows = [0, 1, 2, 4, 5].map((hour) => `2026-01-01 0${hour}:00:00,${hour === 1 ? '' : hour}`)
    const { values, stepMs, momentOf } = await read(`timestamp,heat\n${rows.join('\n')}\n`)
    expect({ values, stepMs }).to.eql({ values: [0, NaN, 2, NaN, 4, 5], stepMs: HOUR_MS })
    expect(momentOf(2)).to.equal('2026-01-01T02:00:00Z')
  })

  it('counts rows if it has no times, and averages them with a rate and a step', async () => {
    expect((await read('a,b\n1,2\n3,4\n', { column: 'b' })).momentOf(1)).to.equal('row 2')
    expect((await read('{"v":1}\n{"v":3}\n{"v":5}\n', { rate: 1, step: 2 })).values).to.eql([2, 5])
  })
})
