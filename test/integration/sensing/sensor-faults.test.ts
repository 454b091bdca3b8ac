import { expect } from 'chai'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { findUnknownReason, meanFrequency, presentFrequency } from '../../../node/sensing/signals/frequency.ts'
import { Learned } from '../../../node/sensing/signals/learned.ts'
import { compareRhythms, pairWindows } from '../../../node/sensing/phase/sites/pairs.ts'
import { pack, unpack } from '../../../node/sensing/signals/reference/packing.ts'
import { SlotSeries } from '../../../node/sensing/signals/sites.ts'
import { ARTEFACTS, makePulses, spoil } from '../../helpers/sensing/pulses.ts'
import {
  calmTurns,
  makeNoise,
  makeVolts,
  ReplayedSite,
  replayGrid,
  type Curve,
} from '../../helpers/sensing/replayed-grid.ts'
import { START_S, virtualSite } from '../../helpers/sensing/signal-sites.ts'

describe('the usual voltage of a site', () => {
  const scale = (shareOf: Curve): Curve => {
    const volts = makeVolts(calmTurns, 1, 0.0005)
    return (t) => shareOf(t) * volts(t)
  }

  for (const [title, shareOf] of Object.entries<Curve>({
    'at once': (t) => (t < 30 ? 1 : 0.05),
    'after a sag of three minutes': (t) => (t < 30 ? 1 : t < 210 ? 0.3 : 0.08),
    'within three minutes': (t) => Math.min(1, Math.max(0.08, 1 - (t - 30) / 180)),
  }))
    it(`ends no loss of voltage while a little remains, if it fell ${title}`, () => {
      const site = new ReplayedSite(
        scale((t) => (t < 400 ? shareOf(t) : 1)),
        { rateHz: 200 },
      )
      expect(site.hearUntil(400).excursions.event).to.include.keys('voltageLostMs').and.not.have.property('endMs')
      expect(site.signal.series.newest).to.include({ re: 0, im: 0 })
      expect(site.signal.input.problem).to.include('`kairos signal set x --push` learns a new one')
      expect(site.hearUntil(415).excursions.event!.endMs! / 1000 - START_S).to.be.closeTo(400, 0.1)
      expect(site.signal.input.problem).to.equal(null)
    })

  it('is not raised by a short surge', () => {
    const site = new ReplayedSite(
      scale((t) => (t > 30 && t < 36 ? 200 : 1)),
      { rateHz: 200 },
    )
    expect(site.hearUntil(60).excursions.event?.voltageLostMs).to.equal(undefined)
  })

  it('lets a site that starts on a dead line sign the loss, and is learned anew once it is forgotten', () => {
    const { facts } = new ReplayedSite(scale(() => 1)).hearUntil(10).signal.learned
    for (const share of [0, 0.05]) {
      const { event } = new ReplayedSite(
        scale(() => share),
        { learned: new Learned(facts) },
      ).hearUntil(90).excursions
      expect(event).to.include.keys('voltageLostMs').and.not.have.property('endMs')
    }
    expect(new ReplayedSite(scale(() => 0.05)).hearUntil(30).journal).to.eql([])
  })

  it('means nothing for a rhythm that is not the mains, which has no normal band either', () => {
    const motor: Curve = (t) => (t < 40 ? 1 : 0.05) * Math.cos(2 * Math.PI * 29.2 * t)
    const site = new ReplayedSite(motor, { settings: { rhythmHz: 30 } }).hearUntil(150)
    expect(site.journal).to.eql([])
    expect(meanFrequency(site.signal.series)!.hz).to.be.closeTo(29.2, 0.001)
  })
})

describe('the frequency of a sound card', () => {
  /** Returns what the site and a peer show each second. `losses` are the seconds that are lost, by their time. */
  function listen(losses: Record<number, number>, { ppm = 0, jitterS = 0.004, seconds = 200, seed = 1 } = {}) {
    const [{ clock, signal }, random] = [virtualSite('a', { rhythmHz: 50, rateHz: 200 }), mulberry32(seed)]
    const timeOf = (sample: number): number =>
      Object.entries(losses).reduce(
        (t, [atS, lostS]) => t + (sample > 200 * +atS ? lostS : 0),
        (sample / 200) * (1 + ppm / 1e6),
      )
    const shown: (number | undefined)[] = []
    for (let count = 0; count < 200 * seconds;) {
      const values = Array.from({ length: 20 }, () => Math.cos(100 * Math.PI * timeOf(count++)))
      clock.time = Math.max(clock.time, timeOf(count) + jitterS * random())
      signal.take({ values, times: [] })
      if (count % 200 > 0 || count < 200 * 15) continue
      const { series } = signal
      shown.push(meanFrequency(series)?.hz, presentFrequency(series)?.hz)
    }
    return { signal, shown, known: shown.filter((hz) => hz !== undefined) }
  }

  for (const [title, losses, ppm] of [
    ...[0.003, 0.021, 0.032, 0.08, 0.2, 0.7].map((lostS) => [`a loss of ${1000 * lostS} ms`, { 40: lostS }]),
    ['a loss in its first seconds', { 5: 0.021 }],
    ['a repeated buffer', { 40: -0.021 }],
    ['several losses', { 30: 0.021, 55: 0.032, 62: 0.01, 100: 0.08 }],
    ['a loss at a card that is 400 ppm slow', { 60: 0.032 }, 400],
    ['a long loss at a card that is 1 % fast', { 60: 0.6 }, -10_000],
  ] as [string, Record<number, number>, number?][])
    it(`is right or unknown after ${title}`, () => {
      const { shown, known } = listen(losses, { ppm })
      for (const hz of known) expect(hz).to.be.closeTo(50, 0.008)
      expect(known.length / shown.length).to.be.above(0.5)
    })

  it('is unknown, also to its peers, while the arrivals leave the rate in doubt', () => {
    const { series } = listen({}, { ppm: 3000, seconds: 60, jitterS: 0.004 }).signal
    expect(meanFrequency(series)!.hz).to.be.closeTo(50, 0.008)
    const { newest } = series
    series.add({ ...newest!, track: { ...newest!.track!, hasClockDoubt: true } })
    const heard = { ...series, ...unpack(pack(series)) }
    expect([meanFrequency(heard), presentFrequency(heard), findUnknownReason(heard)]).to.eql([null, null, 'clock'])
  })

  it('adds a loss that is not corrected yet to the error of its times', () => {
    expect(listen({ 40: 0.021 }, { seconds: 60 }).signal.series.newest!.boundMs).to.be.closeTo(31, 1)
  })
})

describe('a pulse', () => {
  const OPTIONS = { rateHz: 50, settings: { rhythmHz: 1 } }
  const measureLock = (waves: (Curve | 'echo')[], wire: 'whole' | 'packed' = 'whole'): number => {
    const epochs = replayGrid(waves, 160, { ...OPTIONS, wire })
    return epochs.filter(({ collapsed }) => collapsed).length / epochs.length
  }

  for (const kind of Object.keys(ARTEFACTS))
    for (const wire of ['whole', 'packed'] as const)
      it(`stays locked to its ECG through ${kind}, from ${wire} slots`, () => {
        const [ecg, wave] = makePulses()
        expect(measureLock([spoil(ecg, kind, [110]), spoil(wave, kind, [60])], wire)).to.be.above(0.9)
      })

  it('loses its lock when an artefact lasts', () => {
    const [[ecg, wave], noise] = [makePulses(), makeNoise(2)]
    const epochs = replayGrid([ecg, (t) => (t < 60 ? wave(t) : noise())], 120, OPTIONS)
    expect(epochs.findLast(({ collapsed }) => collapsed)!.timeS).to.be.within(58, 73)
  })

  it('is not locked to noise, to another heart, or by an echo of noise', () => {
    const [[ecg, wave], [, other]] = [makePulses(), makePulses(2, (t) => 0.03 * t)]
    const bursts: Curve = (
      (noise) => (t) =>
        t % 6 < 3 ? wave(t) : 3 * noise()
    )(makeNoise(4))
    for (const waves of [
      [ecg, makeNoise(3)],
      [ecg, spoil(other, 'movement', [50, 80])],
      [makeNoise(3), 'echo'],
      [ecg, bursts],
    ])
      expect(measureLock(waves as Curve[])).to.equal(0)
  })

  it('gives a liar that doubts its wrong slots no more than one that leaves them out', () => {
    const { series } = new ReplayedSite(makePulses()[0], OPTIONS).hearUntil(140).signal
    const [doubting, silent] = [new SlotSeries(series), new SlotSeries(series)]
    for (const slot of series.slots.values()) {
      if (slot.number % 2 === 0) silent.add(slot)
      doubting.add(
        slot.number % 2 === 0
          ? slot
          : { ...slot, re: 1, im: 0, track: { ...slot.track!, re: 1, im: 0, hasJump: true } },
      )
    }
    expect(pairWindows(series, silent).nEff).to.be.below(18)
    expect(pairWindows(series, doubting).emissary).to.be.below(0.9)
  })

  it('has a lag whose uncertainty covers how far it moves', () => {
    const lagOf: Curve = (t) => 0.4 + 0.015 * Math.sin(t / 15)
    const [a, b, steady] = [...makePulses(1, lagOf), makePulses(1)[1]].map((wave) => new ReplayedSite(wave, OPTIONS))
    let covered = 0
    for (let t = 50; t < 150; t++) {
      const [pair, usual] = [b!, steady!].map((site) =>
        compareRhythms(a!.hearUntil(t).signal.series, site.hearUntil(t).signal.series)!,
      )
      const moved = 2 * Math.PI * (lagOf(t - 1) - 0.4)
      covered += Number(Math.abs(pair!.behind - usual!.behind - moved) <= pair!.angleError)
    }
    expect(covered).to.be.at.least(85)
  })
})
