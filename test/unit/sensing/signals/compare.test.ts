import { expect } from 'chai'
import { CountedTimes } from '../../../../node/sensing/inputs/ingest/counted-times.ts'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/index.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'
import { readingOf } from '../../../../node/sensing/signals/reference/rules.ts'
import { PeerSites } from '../../../../node/sensing/signals/sites.ts'
import { lagText } from '../../../../node/sensing/signals/text.ts'
import { signalsCodec, slotsToBytes } from '../../../../protocols/signals/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { compared, mains, START_S, virtualSite } from '../../../helpers/sensing/signal-sites.ts'

const MAINS = { rhythmHz: 50 }
const tone = (hertz) => (time) => Math.cos(2 * Math.PI * hertz * time)

describe('the comparison of sites', () => {
  inFull.it('finds sites together on wandering mains, with their lags, although one machine is 503 ms ahead', () => {
    const result = compared(
      virtualSite('a', MAINS, { boundMs: 0.1 }).hear(mains(0, 1), 50),
      virtualSite('b', MAINS, { boundMs: 0.1, hostAheadMs: 503 }).hear(mains(31.2, 2), 50),
      virtualSite('c', MAINS).hear(mains(-100, 3), 50),
    )
    expect(result.together).to.be.above(0.999)
    expect(result.frequencyHz).to.be.closeTo(50.04, 0.003)
    expect(result.sites[1].lag.degrees).to.be.closeTo(31.2, 0.1)
    expect(result.sites[2].lag.degrees).to.be.closeTo(-100, 0.1)
    expect(lagText(result.sites[1])).to.equal('31.2° ± 4°, 1.7 ms')
    expect(result.sites[1]).to.include({ locked: true, state: 'running' })
  })

  for (const [name, other] of [
    ['a slightly different period', tone(50.3)],
    ['a frequency that turns once more in each slot', tone(51)],
    ['60 Hz', tone(60)],
    ['a stuck sensor', () => 7],
  ])
    it(`does not find ${name} in step`, () => {
      const result = compared(virtualSite('a', MAINS).hear(tone(50), 20), virtualSite('b', MAINS).hear(other, 20))
      expect(result.together).to.be.below(0.05)
    })

  it('takes neither a common trend nor a harmonic above its band for a slow rhythm', () => {
    for (const wave of [(time) => 5 * time, tone(1.5)]) {
      const [a, b] = ['a', 'b'].map((name) => virtualSite(name, { rhythmHz: 0.5 }).hear(wave, 80, 20))
      expect(compared(a, b).together).to.be.below(0.05)
    }
  })

  it('names sites with another rhythm and stalled ones, and leaves them out', () => {
    const sites = [MAINS, MAINS, { rhythmHz: 60 }, MAINS].map((settings, at) =>
      virtualSite('abcd'[at], settings).hear(tone(settings.rhythmHz), 8),
    )
    sites[3].clock.time += 3.1
    const result = compared(...sites)
    expect(result.sites.map(({ state }) => state)).to.deep.equal(['running', 'running', 'different', 'stalled'])
    expect(result.compared).to.equal(2)
    expect(result.together).to.be.closeTo(1, 1e-6)
  })

  it('gives no lag if the clocks are too coarse, and still says together', () => {
    for (const boundMs of [1, Infinity]) {
      const [a, b] = ['a', 'b'].map((name) => virtualSite(name, MAINS, { boundMs }).hear(tone(50), 8))
      expect(lagText(compared(a, b).sites[1])).to.equal('unknown: clocks too coarse')
      expect(compared(a, b).together).to.be.above(0.99)
    }
  })

  it('compares levels by their changes', () => {
    const walk = (seed, scale) => {
      const random = mulberry32(seed)
      let level = 0
      return () => 20 + scale * (level += random() - 0.5)
    }
    const level = (name, wave) => virtualSite(name, { level: true }).hear(wave, 60, 10)
    const { sites } = compared(
      level('a', walk(1, 1)),
      level('b', walk(1, 3)),
      level('c', walk(1, -1)),
      level('d', walk(2, 1)),
    )
    expect(sites[1].inStep).to.be.closeTo(1, 1e-9)
    expect(sites[2].inStep).to.be.closeTo(-1, 1e-9)
    expect(sites[3].inStep).to.be.closeTo(0, 0.5)
    expect(sites.map(({ locked }) => locked)).to.deep.equal([false, true, false, false])
  })

  it('compares more than 16 sites with the reference only', () => {
    const sites = Array.from({ length: 17 }, (_, at) => virtualSite(`s${at + 10}`, { rhythmHz: 1 }))
    for (const [at, site] of sites.entries()) site.hear(tone(at === 0 ? 1.3 : 1), 20, 10)
    expect(compared(...sites).together).to.be.below(0.1)
    expect(compared(...sites.slice(0, 16)).together).to.be.above(0.99)
  })
})

describe('the times of readings', () => {
  /** A sensor without a clock sends 100 samples at once, which arrive up to 30 ms late. */
  function counted({ startS, ppm, lostAt = Infinity, delayMs = 0, isDelayKnown = true, slowUntil = 0 }) {
    const site = virtualSite('b', { ...MAINS, rateHz: 1000, ...(isDelayKnown && { delayMs }) })
    const [random, wave] = [mulberry32(5), mains(20, 2)]
    const timeOf = (k) => startS + k / 1000 / (1 + ppm / 1e6)
    for (let k = 0; timeOf(k) < 150; k += 100) {
      site.clock.time = timeOf(k + 99) + delayMs / 1000 + 0.03 * random() ** 4 + (timeOf(k) < slowUntil ? 0.007 : 0)
      if (timeOf(k) > lostAt && timeOf(k) < lostAt + 1.5) continue
      site.signal.take({ values: Array.from({ length: 100 }, (_, at) => wave(timeOf(k + at))), times: [] })
    }
    return site
  }
  let reference
  before(() => (reference = virtualSite('a', MAINS).hear(mains(0), 150)))

  for (const [name, sensor] of [
    ['starts late, with a crystal that is 50 ppm fast', { startS: 3.2345, ppm: 50 }],
    ['is 500 ppm slow, behind a known delay', { startS: 0.013, ppm: -500, delayMs: 7 }],
    ['loses readings', { startS: 0.5, ppm: 50, lostAt: 30 }],
  ])
    inFull.it(`keeps the phase of a sensor that ${name}`, () => {
      const { together, sites } = compared(reference, counted(sensor))
      expect(together).to.be.above(0.99)
      expect(sites[1].lag.degrees).to.be.closeTo(20, 1)
    })

  inFull.it('locks a sensor without a clock, but gives no lag at 50 Hz unless its latency is known', () => {
    const site = counted({ startS: 0.5, ppm: 50, isDelayKnown: false })
    const { sites } = compared(reference, site)
    expect(sites[1]).to.include({ locked: true, lag: null, clocksTooCoarse: true })
    const others = [{ weight: 0.5, offers: [reference.signal.series] }]
    expect(readingOf(site.signal.series, { ownWeight: 0.5, others }).master).to.be.above(0.99)
  })

  it('lets a site warm up again after its times were corrected, instead of comparing across the step', () => {
    const { series, emissary } = counted({ startS: 100, ppm: 50, isDelayKnown: false, slowUntil: 106 }).signal
    const others = [{ weight: 0.5, offers: [reference.signal.series] }]
    expect(emissary!.last).to.equal(undefined)
    expect(Math.min(...series.slots.keys())).to.be.above(START_S + 106)
    expect(readingOf(series, { ownWeight: 0.5, others }).master).to.be.above(0.99)
  })

  it('does not take a delay that has passed for a fast sensor', () => {
    const times = new CountedTimes()
    for (let time = 0; time < 24; time += 0.1) {
      times.arrived(time, time + (time < 2 ? 0.045 : time < 11 ? 0.027 : 0))
      if (time > 12) expect(times.offsetAt(time), `at ${time} s`).to.be.closeTo(0, 1e-4)
    }
  })

  it('places a batch rightly although the process pauses between reading its two clocks', () => {
    let [nowMs, pauseMs] = [0, 0]
    const meshTime = { now: () => 1000 * START_S + (nowMs += pauseMs) + (pauseMs = 0), boundMs: () => 0 }
    const signal = new NamedSignal({ name: 'x', ...MAINS, rateHz: 1000 }, { meshTime, now: () => nowMs, onSlot() {} })
    const placed = []
    signal.chain = { begin: () => (pauseMs = nowMs === 3000 ? 9 : 0), add: (time) => placed.push(time), end() {} }
    for (let batch = 1; batch <= 40; batch++) {
      nowMs = 100 * batch
      signal.take({ values: Array.from({ length: 100 }, () => 1), times: [] })
    }
    expect(Math.max(...placed.slice(1).map((time, at) => time - placed[at]))).to.be.below(0.0011)
  })

  it('says so if readings arrive faster than their rate', () => {
    const { clock, signal } = virtualSite('a', { ...MAINS, rateHz: 500 })
    for (; clock.time < 8; clock.time += 0.1) signal.take({ values: Array.from({ length: 100 }, () => 1), times: [] })
    expect(signal.input.problem).to.contain('do not arrive at the rate of 500')
  })

  it('does not blame the rate alone for readings that were delayed', () => {
    const { clock, signal } = virtualSite('a', { ...MAINS, rateHz: 1000 })
    for (let batch = 1; batch <= 120; batch++) {
      clock.time = batch > 40 && batch < 110 ? 11 : batch / 10
      signal.take({ values: Array.from({ length: 100 }, () => 1), times: [] })
    }
    expect(signal.input.problem).to.contain('were delayed')
  })

  it('drops and counts repeated, backward and future times, and keeps those of a sensor with UTC', () => {
    const { signal } = virtualSite('a', { level: true, times: 'utc' }, { hostAheadMs: 5000, boundMs: 9 })
    const times = [-3, -3, -4, 1000, -2].map((time) => START_S + time)
    expect(signal.take({ values: [1, 2, 3, 4, 5], times })).to.deep.equal({ accepted: 2, dropped: 3 })
    expect(signal.series.newest).to.include({ number: START_S - 3, value: 1, boundMs: 0 })
  })
})

describe('the slots of peers', () => {
  const slot = { number: 1, re: 1, im: 0, value: 1, boundMs: Infinity }
  const news = (name, slots = [slot]) => ({ name, omega: 1, slotUs: 1e6, stalled: false, slots: slotsToBytes(slots) })

  it('are refused if a number is out of range', () => {
    const decode = (one) => signalsCodec.decode(signalsCodec.encode({ periodMs: 1000, signals: [news('a', [one])] }))
    decode(slot)
    for (const wrong of [{ re: 2 }, { value: NaN }, { number: 0.5 }, { boundMs: -1 }])
      expect(() => decode({ ...slot, ...wrong })).to.throw(/are not slots/)
  })

  it('are bounded, stall when their node falls silent, and go when it is no member', () => {
    let [now, isMember] = [0, true]
    const peers = new PeerSites({
      nameOf: (id) => (isMember ? id : undefined),
      onSlot: () => undefined,
      now: () => now,
    })
    const many = Array.from({ length: 300 }, (_, number) => ({ ...slot, number }))
    peers.hear('p0', { periodMs: 1000, signals: [news('long', many)] })
    for (let at = 1; at < 300; at++)
      peers.hear(`p${at}`, { periodMs: 1000, signals: Array.from({ length: 32 }, (_, k) => news(`s${k}`)) })
    expect([peers.names().length, peers.sitesOf('long')[0].slots.size]).to.deep.equal([8192, 128])
    expect(peers.sitesOf('long')[0].isStalled).to.equal(false)
    now = 5001
    expect(peers.sitesOf('long')[0].isStalled).to.equal(true)
    isMember = false
    expect(peers.names()).to.deep.equal([])
  })
})
