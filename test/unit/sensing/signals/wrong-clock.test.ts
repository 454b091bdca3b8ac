import { expect } from 'chai'
import { createEngine, restarting } from '../../../../node/sensing/coherence/engine.ts'
import { createIngest } from '../../../../node/sensing/inputs/ingest/index.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'
import { START_S } from '../../../helpers/sensing/signal-sites.ts'

const WRONG_S = 600

describe('a signal whose clock was ahead and is corrected', () => {
  for (const [what, settings, meshWasAhead, hostWasAhead, hostIsAhead] of [
    ['the machine’s clock is set back', {}, 0, WRONG_S, 0],
    ['the node joins the mesh', {}, WRONG_S, WRONG_S, WRONG_S],
    ['mesh time is reset under a counted stream', { rateHz: 1 }, WRONG_S, WRONG_S, 0],
  ])
    it(`goes on when ${what}`, () => {
      let [second, mesh, host] = [0, meshWasAhead, hostWasAhead]
      const meshTime = {
        now: () => 1000 * (START_S + second + mesh),
        boundMs: () => 0,
        fromHost: (ms) => ms + 1000 * (mesh - host),
      }
      const init = { meshTime, now: () => 1000 * second, onSlot: () => undefined }
      const signal = new NamedSignal({ name: 'x', push: true, level: true, ...settings }, init)
      for (; second < 20; second++) {
        if (second === 10) [mesh, host] = [0, hostIsAhead]
        signal.take({ values: [second], times: settings.rateHz ? [] : [START_S + second + host] })
      }
      expect(signal.series.newest).to.include({ number: START_S + 18, value: 18 })
    })

  it('still closes the blocks of the default signal', async () => {
    let backMs = 0
    const meshTime = { now: () => 1000 * START_S, boundMs: () => 0, fromHost: (ms) => ms - backMs }
    const rows = (from) =>
      Array.from({ length: 35 }, (_, k) => `${START_S + from + k / 10},${Math.cos(2 * Math.PI * (from + k / 10))}\n`)
    const corrected = Promise.withResolvers()
    async function* stdin() {
      yield Buffer.from(`time,volts\n${rows(-7).join('')}`)
      await corrected.promise
      yield Buffer.from(rows(-3.5).join(''))
    }
    const config = { source: 'stdin', period_s: 1, rate_hz: 10, block: 10, time_column: 'time', column: 'volts' }
    let newest
    for await (const batch of createIngest(config, {
      stdin: stdin(),
      meshTime,
      signal: new AbortController().signal,
    })) {
      newest = batch.at(-1)
      backMs = 1000 * WRONG_S
      corrected.resolve()
    }
    expect(newest.time).to.be.closeTo(START_S - WRONG_S, 2)
  })

  it('does not leave T frozen', () => {
    const init = { emissary: { omega: 0, step: 0.1, window: { tau: 2 } } }
    const engine = restarting(() => createEngine(init), 3)
    const samples = (from, valid) =>
      Array.from({ length: 50 }, (_, k) => ({ time: from + k / 10, re: 1, im: 0, valid }))
    engine.advance(samples(WRONG_S, true))
    expect(engine.document().emissary.magnitudeSquared).to.be.above(0)
    engine.advance(samples(0, false))
    expect(engine.document().emissary.magnitudeSquared).to.equal(0)
  })
})
