import { expect } from 'chai'
import { configSchema } from '../../../../node/app/start/configuration.ts'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/index.ts'
import { outlookOf } from '../../../../node/sensing/coherence/outlook.ts'
import { CoherenceService } from '../../../../node/sensing/coherence/service.ts'
import { feedChain } from '../../../../node/sensing/signals/chain.ts'
import { checkSettings } from '../../../../node/sensing/signals/settings.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { START_S, virtualSite } from '../../../helpers/sensing/signal-sites.ts'

const tone =
  (hertz: number, degrees = 0) =>
  (time: number) =>
    Math.cos(2 * Math.PI * hertz * time - (degrees * Math.PI) / 180)

/** A full node with a signal that feeds the chain. */
function site(settings: object) {
  checkSettings({ name: 'x', push: true, chain: true, ...settings })
  const { signal, clock } = virtualSite('x', settings)
  const coherence = new CoherenceService({ config: configSchema.parse({}), role: 'full', onAttached() {} })
  signal.chain = feedChain(coherence, signal)
  let sent = 0
  return {
    coherence,
    signal,
    /** Continues with stamped readings of `wave` until this second. They arrive in batches, and `lateS` late. */
    hear(wave: (time: number) => number, untilS: number, rateHz = settings.rateHz, lateS = 0) {
      while (sent / rateHz < untilS) {
        const times = Array.from({ length: Math.ceil(rateHz / 5) }, () => sent++ / rateHz)
        clock.time = times.at(-1) + lateS
        signal.take({ values: times.map(wave), times: times.map((time) => START_S + time) })
      }
      return coherence.standing()
    },
  }
}

const MAINS = { rhythmHz: 50, rateHz: 200 }

describe('a signal that feeds the chain', () => {
  for (const [rhythmHz, rateHz, extra] of [
    [50, 1000],
    [50, 101],
    [1, 3],
    [0.1, 1],
    [440, 8000],
    [1 / 86_400, 1 / 3600],
    [1 / 86_400, 1 / 36_000],
    [2, 20, { rateHz: undefined }],
  ])
    it(`becomes phase-locked at ${rhythmHz.toPrecision(3)} Hz with ${rateHz.toPrecision(3)} readings a second${extra ? ' of no stated rate' : ''}`, () => {
      const { hear, coherence } = site({ rhythmHz, rateHz, ...extra, windowS: 1 })
      expect(hear(tone(rhythmHz), 110 * Math.max(0.02, coherence.feed.step), rateHz).state).to.equal('collapsed')
      expect(coherence.engine.own.nEff).to.be.at.least(18)
    })

  it('takes phases', () => {
    const { hear } = site({ rhythmHz: 50, rateHz: 10, phases: true })
    expect(hear((time) => 2 * Math.PI * 50 * time, 50).state).to.equal('collapsed')
  })

  it('points the same way as the configured signal does', () => {
    const { hear, coherence } = site(MAINS)
    hear(tone(50, 30), 2)
    const { re, im } = coherence.engine.own.t
    expect((Math.atan2(im, re) * 180) / Math.PI).to.be.closeTo(30, 0.5)
  })

  it('reports nothing from a backlog', () => {
    const { hear, signal } = site(MAINS)
    expect(hear(tone(50), 3, 200, 3600)).to.equal(null)
    expect(signal.input.problem).to.contain('too old')
  })

  it('becomes phase-locked within half a minute with default settings', () => {
    const { hear, coherence } = site(MAINS)
    expect(coherence.warmUpS).to.equal(30)
    expect(hear(tone(50), 20).state).to.equal('warming')
    expect(hear(tone(50), 30).state).to.equal('collapsed')
  })

  inFull.it('is warming up under a long window, and becomes phase-locked when it said that it would', () => {
    const { hear } = site({ ...MAINS, windowS: 900 })
    for (const seconds of [0.2, 1, 5]) expect(hear(tone(50), seconds).state).to.equal('warming')
    const { state, leftS } = hear(tone(50), 480)
    expect(state).to.equal('warming')
    expect(hear(tone(50), 480 + leftS - 2).state).to.equal('warming')
    expect(hear(tone(50), 480 + leftS + 2).state).to.equal('collapsed')
  })

  for (const hertz of [49.5, 49.98, 50.012])
    inFull.it(`is off the rhythm at ${hertz} Hz, and names that frequency`, () => {
      const { hear } = site(MAINS)
      for (let seconds = 60; seconds < 200; seconds += 7) {
        const { state, frequencyHz } = hear(tone(hertz), seconds)
        expect(state).to.equal('off-rhythm')
        expect(frequencyHz).to.be.closeTo(hertz, 1e-3)
      }
    })

  it('warms up again after a step of its phase', () => {
    const { hear } = site(MAINS)
    hear(tone(50), 30)
    expect(hear(tone(50, 100), 40).state).to.equal('warming')
  })

  it('warms up again once a drift has ended', () => {
    const { hear } = site({ ...MAINS, windowS: 120 })
    expect(hear(tone(50.02), 100).state).to.equal('off-rhythm')
    expect(hear(tone(50), 115).state).to.equal('warming')
  })

  it('is not steady on noise, nor on a constant', () => {
    for (const wave of [mulberry32(1), () => 5]) {
      const { hear } = site(MAINS)
      for (let seconds = 1; seconds < 20; seconds++) expect(hear(wave, seconds).state).to.equal('unsteady')
    }
  })
})

describe('the slot of a level', () => {
  it('has the least and the greatest of its readings', () => {
    const { signal } = virtualSite('x', { level: true }).hear((time) => 20 + 5 * tone(5)(time), 3, 100)
    expect(signal.series.newest).to.include({ least: 15, greatest: 25 })
  })
})

describe('the outlook of a mesh that is not phase-locked', () => {
  const row = (state?: string, degrees = 0, leftS = 100) => ({
    state: 'fresh',
    weight: 1,
    collapsed: false,
    t: [0.5 * Math.cos((degrees * Math.PI) / 180), 0.5 * Math.sin((degrees * Math.PI) / 180)],
    magnitudeSquared: 0.25,
    standing: state && { state, leftS, frequencyHz: 49.98 },
  })
  const outlook = (reports, together = 1, weightReporting = 1) =>
    outlookOf({ global: { collapsed: false, weightReporting }, reports, threshold: 0.95, together: () => together })

  it('is warming up until two thirds of the weight are warm', () => {
    const reports = [row('warming', 0, 300), row('warming', 5, 100), row('warming', 10, 200)]
    expect(outlook(reports)).to.include({ state: 'warming', leftS: 200 })
  })

  it('is off the rhythm only if the sites are together', () => {
    const reports = [row('off-rhythm'), row('off-rhythm'), row('off-rhythm')]
    expect(outlook(reports)).to.include({ state: 'off-rhythm', frequencyHz: 49.98 })
    expect(outlook(reports, 0.2).state).to.equal('apart')
  })

  it('is out of step if steady sites point different ways, or most are noise', () => {
    expect(outlook([row('warming', 0), row('warming', 120), row('warming', 240)]).state).to.equal('apart')
    expect(outlook([row('warming'), row('unsteady'), row('unsteady')]).state).to.equal('apart')
  })

  it('accuses nobody who is silent or runs an earlier release', () => {
    expect(outlook([row('warming')], 1, 1 / 3).state).to.equal('too-few')
    expect(outlook([row('warming'), row(), row()]).state).to.equal('unknown')
  })
})
