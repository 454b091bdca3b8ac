import { expect } from 'chai'
import { createIngest } from '../../../../node/sensing/inputs/ingest/index.ts'
import { liveTimes } from '../../../../node/sensing/inputs/ingest/live-times.ts'

const NOW_S = 1_800_000_000

/** Each pair is the time of a reading and when it arrives. The machine is 0.5 s ahead of the mesh. */
async function converted(config, rows) {
  let elapsedMs = 0
  const meshTime = { now: () => 1000 * NOW_S + elapsedMs, boundMs: () => 0, fromHost: (ms) => ms - 500 }
  async function* source() {
    for (const [time, arrival] of rows) {
      elapsedMs = 1000 * arrival
      yield [{ time, value: 0, valid: true }]
    }
  }
  const batches = await Array.fromAsync(liveTimes(config, meshTime, { now: () => elapsedMs })(source()))
  return batches.at(-1)[0].time
}

describe('the times of a stream on stdin', () => {
  const rows = (speed) => Array.from({ length: 100 }, (_, k) => [k / 10, 7 + k / 10 / speed])

  it('are converted from the host clock, unless they are UTC or belong to a recording', async () => {
    expect(await converted({ delay_ms: 250 }, [[NOW_S, 0]])).to.equal(NOW_S - 0.75)
    expect(await converted({ times: 'utc' }, [[NOW_S, 0]])).to.equal(NOW_S)
    expect(await converted({}, [[NOW_S - 86_400, 0]])).to.equal(NOW_S - 86_400)
  })

  it('are dropped and counted if they lie in the future or go backwards, and later ones keep their place', async () => {
    const run = (from, length) => Array.from({ length }, (_, k) => from + k / 8)
    const offsets = [run(-3, 8), run(60, 8), run(86_400, 8), run(-2, 8), run(-3, 8), run(-1, 8)].flat()
    const stdin = [Buffer.from(`time,phase\n${offsets.map((offset) => `${NOW_S + offset},0\n`).join('')}`)]
    const meshTime = { now: () => 1000 * NOW_S, boundMs: () => 0, fromHost: (ms) => ms - 500 }
    const events = []
    const deps = { stdin, meshTime, signal: new AbortController().signal, onEvent: (event) => events.push(event) }
    const samples = await Array.fromAsync(createIngest({ source: 'stdin', omega: 1, time_column: 'time' }, deps))
    expect(samples.flat().map(({ time }) => time - NOW_S)).to.deep.equal(run(-3.5, 24))
    expect(events.filter(({ type }) => type === 'dropped')).to.have.length(24)
  })

  it('are fitted to the arrivals if they count from the start, unless the stream is a fast replay', async () => {
    expect(await converted({}, rows(1))).to.be.closeTo(NOW_S + 16.9, 1e-5)
    expect(await converted({}, rows(2))).to.equal(9.9)
  })
})
