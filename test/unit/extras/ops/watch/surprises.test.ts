import { mock } from 'node:test'
import { expect } from 'chai'
import { createWatch, observe } from '../../../../../node/extras/ops/watch/surprises.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { alertsOnNoise, STEP_MS, virtualSeries } from '../../../../helpers/network/watched-noise.ts'

const wave = (at) => 20 + 5 * Math.sin((2 * Math.PI * at) / 48)
const rules = { stepMs: STEP_MS, budget: 1 }

describe('surprises', () => {
  inFull.it('stay within the budget on 30 days of noise', () => {
    const [signal, metric] = alertsOnNoise(['signal/heat', 'refusals'], 30, 1)
    expect(signal).to.be.within(1, 30)
    expect(metric).to.be.at.most(5)
  })

  it('are not raised while a series is learning, nor by a constant, nor by a gap', () => {
    const { step } = virtualSeries()
    for (let at = 0; at < 900; at++) {
      const heat = at === 100 ? 26 : at > 500 && at < 549 ? NaN : wave(at)
      expect(step({ 'signal/heat': heat, 'signal/flat': 0.1 })).to.eql([])
    }
  })

  it('tell a spike once with the range so far, and end after it', () => {
    const { step } = virtualSeries()
    for (let at = 0; at < 480; at++) step({ 'signal/heat': wave(at) })
    step({ 'signal/heat': 41.2 })
    expect(step({ 'signal/heat': wave(481) })[0]).to.include({
      id: 'unusual/heat',
      text: 'heat: 41.2, so far between 15 and 25',
    })
    for (let at = 482; at < 600; at++) step({ 'signal/heat': wave(at) })
    expect(step({})).to.eql([])
  })

  it('send a smaller episode only if the budget has room for it', () => {
    const sentWith = (budget) => {
      const watch = createWatch()
      const spikes = { 400: 60, 700: 40 }
      const episodes = Array.from({ length: 701 }, (_, at) =>
        observe(watch, spikes[at] ?? wave(at), { ...rules, budget }),
      )
      return [episodes[400].isSent, episodes[700].isSent]
    }
    expect(sentWith(1)).to.eql([true, true])
    expect(sentWith(1 / 7)).to.eql([true, false])
  })

  it('forget an old spike after 90 days', () => {
    const watch = createWatch()
    for (let at = 0; at < 91 * 288; at++) observe(watch, at === 400 ? 1000 : wave(at), rules)
    expect(observe(watch, 30, rules).text).to.equal('30, so far between 15 and 25')
  })
})

describe('the watched series', () => {
  it('keep their means, their gaps and what was learned across a restart', async () => {
    const first = virtualSeries()
    for (let at = 0; at < 400; at++) first.step({ 'signal/heat': at === 2 ? Infinity : wave(at) })
    await first.series.save(true)
    const second = virtualSeries(first.store)
    second.clock.nowMs = first.clock.nowMs
    await second.series.open()
    expect((await second.series.history('signal/heat')).values.slice(0, 4)).to.eql([wave(0), wave(1), NaN, wave(3)])
    second.step({ 'signal/heat': 99 })
    expect(second.step({})).to.have.length(1)
    second.series.relearn('heat')
    expect(second.step({})).to.eql([])
    expect(second.series.rows()[0].isLearning).to.equal(true)
  })

  it('store four means at a time, and show the others all the same', async () => {
    const { series, step, store } = virtualSeries()
    const writes = mock.method(store, 'batch')
    for (let at = 0; at < 11; at++) {
      step({ 'signal/heat': at })
      await series.save()
    }
    expect(writes.mock.callCount(), 'the first mean, and two groups').to.equal(3)
    expect((await series.history('signal/heat')).values).to.eql(Array.from({ length: 10 }, (_, at) => at))
  })

  it('are at most 256 signals, and peers cannot crowd out the node’s own', () => {
    const { series, step } = virtualSeries()
    step(Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`signal/s${at}@peer`, 1])))
    step({ 'signal/mine': 1 })
    expect(series.rows()).to.have.length(256)
    expect(series.named('mine')).to.eql(['signal/mine'])
  })
})
