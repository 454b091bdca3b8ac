import { expect } from 'chai'
import { STEP_S } from '../../../bootstrap/recording/grid-curve.ts'
import { modelOutage } from '../../../bootstrap/recording/outage-model.ts'
import { makeWavePhase } from '../../../bootstrap/recording/wave.ts'
import { comparePast } from '../../../node/extras/sensing/readings/past/compare.ts'
import { findUnknownReason, meanFrequency, presentFrequency } from '../../../node/sensing/signals/frequency.ts'
import { track } from '../../../node/sensing/signals/oscillators/tracking.ts'
import { SEED } from '../../helpers/seeds.ts'
import {
  calmTurns,
  FAULTS,
  leaveGrid,
  makeNoise,
  makeVolts,
  measureVectorError,
  ReplayedSite,
  replayGrid,
  type Curve,
  type ReplayOptions,
} from '../../helpers/sensing/replayed-grid.ts'
import { START_S } from '../../helpers/sensing/signal-sites.ts'

const TURN = 2 * Math.PI
type Epochs = ReturnType<typeof replayGrid>

const volts = (...all: Curve[]): Curve[] => all.map((turns, at) => makeVolts(turns, SEED + at))
const tone = (hz: number, noise?: number): Curve => makeVolts((t) => hz * t, SEED, noise)
const lockedShare = (epochs: Epochs): number => epochs.filter(({ collapsed }) => collapsed).length / epochs.length
const findIsland = (epochs: Epochs) => epochs.find(({ dissent, split }) => dissent?.islands || split)
const listHz = (epochs: Epochs): number[] => epochs.flatMap(({ frequency }) => frequency?.hz ?? [])
const toSeconds = (ms: number | undefined): number => ms! / 1000 - START_S
function follow(hz: readonly number[], stepS = 1): Curve {
  const phase = makeWavePhase(hz, stepS)
  return (t) => phase(t) / TURN
}
/** From the second 45 on, the grid falls to 49.4 Hz within 2 s, stays for 8 s, and returns within 3 s. */
const dip = follow(
  Array.from({ length: 60 }, (_, s) => 50 - Math.max(0, Math.min(0.6, 0.3 * (s - 45), 0.2 * (58 - s)))),
)

describe('the frequency of a tracked rhythm', () => {
  async function measure(wave: Curve, options: ReplayOptions = {}) {
    const { rateHz = 400, settings: { rhythmHz = 50, phases = false } = {} } = options
    const site = new ReplayedSite(wave, options)
    const { series } = site.signal
    const seconds = (40 * series.slotUs) / 1e6
    site.hearUntil(seconds)
    const times = Float64Array.from({ length: seconds * rateHz }, (_, at) => at / rateHz)
    async function* runs() {
      yield { timesUs: times.map((t) => 1e6 * (START_S + t)), values: times.map(wave) }
    }
    const past = await comparePast([{ name: 'a', peerId: 'a', rhythmHz, phases, slotUs: series.slotUs, runs: runs() }])
    const all = [meanFrequency(series)?.hz, presentFrequency(series)?.hz, past.frequencyHz ?? undefined]
    return {
      all,
      beatHz: track(series, START_S + seconds)?.hertz,
      reasons: [findUnknownReason(series), past.frequencyUnknown],
    }
  }
  const phases =
    (hz: number): Curve =>
    (t) =>
      TURN * ((hz * t) % 1)
  const slow = (rhythmHz: number, more = {}): ReplayOptions => ({ rateHz: 25, settings: { rhythmHz, ...more } })

  for (const [title, hz, wave, options, tolerance = 0.001] of [
    ...[49.3, 49, 45.1, 54.5].map((one) => ['mains', one, tone(one)]),
    ['mains at uneven times', 48.2, tone(48.2), { jitter: 0.95 }],
    ['mains with 125 samples a second', 49.3, tone(49.3), { rateHz: 125 }],
    ['mains at −5 dB', 48.6, tone(48.6, 1.26), {}, 0.02],
    ['mains in slots of 3 s', 58.8, tone(58.8), { settings: { rhythmHz: 60, slotS: 3 } }],
    ['a railway', 16.1, tone(16.1), { settings: { rhythmHz: 16.7 } }],
    ...[10, 30, 50, 120].map((rateHz) => [
      `${rateHz} phases a second`,
      48.7,
      phases(48.7),
      { rateHz, settings: { phases: true } },
    ]),
    ['19 breaths a minute', 19 / 60, tone(19 / 60), slow(0.2)],
    ['the phases of a breath', 0.4, phases(0.4), slow(0.2, { phases: true })],
    ['a pulse in a band', 2.9, tone(2.9), slow(1, { bandHz: [0.7, 3] }), 0.005],
  ] as [string, number, Curve, ReplayOptions?, number?][])
    it(`is ${hz.toFixed(2)} Hz for ${title}, live, in beats and in the past`, async () => {
      const { all, beatHz } = await measure(wave, options)
      for (const found of [...all, beatHz]) expect(found).to.be.closeTo(hz, tolerance)
    })

  it('is not doubled for a pulse at half its nominal rate', () => {
    const noise = makeNoise(1)
    const site = new ReplayedSite((t) => Math.exp(3 * Math.cos(Math.PI * t)) + noise() / 2, {
      rateHz: 50,
      jitter: 0.5,
      settings: { rhythmHz: 1 },
    })
    for (let t = 3; t < 30; t++) expect(presentFrequency(site.hearUntil(t).signal.series)).to.equal(null)
  })

  for (const [title, reason, wave, options] of [
    ...[43.7, 60, 98.5].map((hz) => [`${hz} Hz`, 'outside-band', (t) => Math.cos(TURN * hz * t)]),
    ['a breath of 42 a minute', 'outside-band', tone(0.7), slow(0.2)],
    ['noise', 'noisy', makeNoise(SEED)],
    ['a stuck sensor', 'no-signal', () => 7],
    ['one phase a second', 'sparse', phases(49.3), { rateHz: 1, settings: { phases: true } }],
  ] as [string, string, Curve, ReplayOptions?][])
    it(`is unknown for ${title}, with the reason`, async () => {
      expect(await measure(wave, options)).to.deep.include({
        all: [undefined, undefined, undefined],
        reasons: [reason, reason],
      })
    })

  it('has a vector error below 1 %, 2 Hz off and on a ramp of 1 Hz/s', () => {
    for (const turns of [(t) => 48 * t, (t) => 52 * t, (t) => 47 * t + (t * t) / 2])
      expect(measureVectorError(turns, 6)).to.be.below(0.01)
  })

  it('is right or unknown while a breath changes its pace at once', () => {
    for (const perMinute of [9, 19, 23]) {
      const turns: Curve = (t) => 0.2 * t + (perMinute / 60 - 0.2) * Math.max(0, t - 202)
      const epochs = replayGrid(volts(turns, turns), 450, { ...slow(0.2), fromS: 190 })
      for (const { hz, fromMs, toMs } of epochs.flatMap(({ frequency }) => frequency ?? [])) {
        const [from, to] = [toSeconds(fromMs), toSeconds(toMs)]
        expect(hz).to.be.closeTo((turns(to) - turns(from)) / (to - from), 0.003)
      }
      expect(60 * epochs.at(-1)!.frequency!.hz).to.be.closeTo(perMinute, 0.05)
    }
  })

  it('locks the spikes of an ECG to a pulse wave that the breath outweighs', () => {
    const noise = makeNoise(SEED)
    const beats: Curve = (t) => (127 / 60) * t + 0.1 * Math.sin(t / 5)
    const bump = (turns: number, width: number): number => Math.exp(-(((turns - Math.round(turns)) / width) ** 2))
    const ecg: Curve = (t) => bump(beats(t), 0.06) + 0.25 * bump(beats(t) - 0.3, 0.12) + 0.03 * noise()
    const pulse: Curve = (t) => bump(beats(t) - 0.4, 0.22) + 0.7 * Math.cos(TURN * 0.4 * t) + 0.03 * noise()
    const epochs = replayGrid([ecg, pulse], 120, { rateHz: 50, settings: { rhythmHz: 1 }, fromS: 60 })
    expect(lockedShare(epochs)).to.be.above(0.55)
    expect(listHz(epochs)).to.have.length.above(30)
    for (const hz of listHz(epochs)) expect(60 * hz).to.be.within(126, 128)
  })
})

describe('the verdict on a grid', () => {
  it('stays locked through a model of Britain’s outage of 2019, and signs its nadir', () => {
    const outage = follow(modelOutage().hz, STEP_S)
    // The sites warm up during the first minute.
    const turns: Curve = (t) => outage(t - 60)
    const epochs = replayGrid(volts(turns, turns), 420)
    expect(listHz(epochs)).to.have.length(epochs.length)
    expect(Math.min(...epochs.map(({ event }) => event?.lowestHz ?? 50))).to.be.closeTo(48.8, 0.01)
  })

  it('is a lock without any event on calm mains', () => {
    const epochs = replayGrid(volts(calmTurns, calmTurns), 120)
    expect(epochs.filter(({ frequency, event }) => !frequency || event)).to.eql([])
  })

  for (const wire of ['whole', 'packed'] as const) {
    it(`signs 8 s at 49.4 Hz in one epoch, from ${wire} slots`, () => {
      const epochs = replayGrid(volts(dip, dip), 100, { wire })
      const event = epochs.findLast((one) => one.event)!.event!
      expect(lockedShare(epochs)).to.equal(1)
      expect(event.lowestHz).to.be.closeTo(49.4, 0.003)
      expect(event.greatestRateHzPerS).to.be.closeTo(0.3, 0.02)
      expect(toSeconds(event.startMs)).to.be.closeTo(45.17, 0.15)
      expect(toSeconds(event.endMs)).to.be.closeTo(57.75, 0.15)
      expect(epochs.at(-1)).to.not.have.property('event')
    })

    for (const [offsetHz, withinS] of [
      [1, 9],
      [-0.15, 9],
      [0.01, 33],
      [0.003, 115],
    ] as const)
      it(`names an island that is ${offsetHz} Hz off within ${withinS} s, from ${wire} slots`, () => {
        const epochs = replayGrid(volts(calmTurns, calmTurns, leaveGrid(45, offsetHz)), 45 + withinS, {
          wire,
          fromS: 35 + withinS,
        })
        expect(epochs.at(-1)!.dissent!.named.map(({ cell, isIsland }) => [cell, isIsland])).to.eql([['2', true]])
        expect(epochs.filter(({ event }) => event)).to.eql([])
      })
  }

  it('names an island beside sites of release 0.6.0, and no jump', () => {
    const replay = (turns: Curve) =>
      replayGrid(volts(calmTurns, calmTurns, turns), 65, { wire: 'old', signsEvents: false })
    expect(findIsland(replay(leaveGrid(45, 0.15)))!.timeS).to.be.at.most(54)
    expect(findIsland(replay(FAULTS['a jump of 175°']!))).to.equal(undefined)
  })

  it('names both groups of a split with their frequencies', () => {
    const [fast, slow] = [leaveGrid(45, 0.3), leaveGrid(45, -0.7)]
    const { timeS, collapsed, split } = findIsland(replayGrid(volts(fast, slow, fast, slow), 55))!
    expect([timeS <= 54, collapsed]).to.eql([true, false])
    expect(split!.map(({ hz, named }) => `${hz.toFixed(2)} ${named.map(({ cell }) => cell)}`)).to.eql([
      '50.31 0,2',
      '49.31 1,3',
    ])
  })

  it('names an island and the rest while a fourth site hears noise', () => {
    const { split } = findIsland(replayGrid([...volts(calmTurns, calmTurns, leaveGrid(45, 0.2)), makeNoise(SEED)], 55))!
    expect(split!.map(({ sites }) => sites)).to.eql([1, 2])
  })

  for (const [fault, turns] of Object.entries(FAULTS))
    it(`lets a site dissent only briefly after ${fault}, and takes that for no event`, () => {
      const epochs = replayGrid(volts(calmTurns, calmTurns, turns), 75, { fromS: 48 })
      expect(findIsland(epochs)).to.equal(undefined)
      expect(epochs.filter(({ dissent }) => dissent).length).to.be.at.most(6)
      expect(new ReplayedSite(makeVolts(turns, SEED)).hearUntil(60).journal).to.eql([])
    })

  for (const [fault, turns] of Object.entries<Curve>({
    'a card that is 50 ppm fast': (t) => calmTurns(1.00005 * t),
    'a jump every two seconds': (t) => calmTurns(t) + Math.floor(t / 2.1) / 8,
  }))
    it(`only lets ${fault} dissent`, () => {
      const epochs = replayGrid(volts(calmTurns, calmTurns, turns), 145, { settings: { times: 'host' }, fromS: 125 })
      for (const { dissent } of epochs) expect(dissent).to.include({ sites: 1, islands: 0 })
    })

  it('signs a loss of voltage without a lock, and no false frequency with it', () => {
    const noise = makeNoise(SEED)
    const [first, second] = volts(calmTurns, calmTurns)
    const epochs = replayGrid([(t) => (t < 45.43 ? first!(t) : 0), (t) => (t < 45.43 ? second!(t) : noise())], 90)
    const { collapsed, event } = epochs.at(-1)!
    expect([collapsed, event!.endMs, findIsland(epochs)]).to.eql([false, undefined, undefined])
    expect(toSeconds(event!.voltageLostMs)).to.be.closeTo(45.43, 0.04)
    for (const hz of [event!.lowestHz, event!.highestHz]) expect(hz).to.be.closeTo(50.006, 0.01)
  })

  /** Noise that forgets its past within about this many seconds. */
  function makeLeakyNoise(seed: number, tauS: number): () => number {
    const [noise, decay] = [makeNoise(seed), Math.exp(-1 / 400 / tauS)]
    let value = 0
    return () => (value = decay * value + noise() / Math.sqrt(tauS))
  }

  it('is never a lock or an event on white, pink or wandering noise that a liar echoes', () => {
    const octaves = [0.002, 0.02, 0.2, 2].map((tauS, at) => makeLeakyNoise(SEED + at, tauS))
    for (const wave of [makeNoise(SEED), () => octaves.reduce((sum, one) => sum + one(), 0), makeLeakyNoise(SEED, 1e4)])
      for (const rhythmHz of [50, 1])
        expect(
          replayGrid([wave, 'echo'], 80, { settings: { rhythmHz } }).filter(
            ({ collapsed, event }) => collapsed || event,
          ),
        ).to.eql([])
  })

  it('takes echoed noise for a rhythm only if it is narrow', () => {
    const [wide, middle, narrow] = [0.5, 0.2, 0.05].map((widthHz) => {
      const [re, im] = [1, 2].map((seed) => makeLeakyNoise(seed, 1 / (Math.PI * widthHz)))
      return lockedShare(
        replayGrid([(t) => re!() * Math.cos(TURN * 50 * t) + im!() * Math.sin(TURN * 50 * t), 'echo'], 200),
      )
    })
    expect([wide, middle! <= 0.24, narrow! > middle!]).to.eql([0, true, true])
  })
})

describe('a site', () => {
  it('notes an event while the chain is halted, and reports it until epochs have counted it', () => {
    const site = new ReplayedSite(makeVolts(dip, SEED)).hearUntil(150)
    expect(site.journal.at(-1)!.lowestPpb).to.be.closeTo(-12e6, 1e5)
    expect(site.excursions.event).to.eql(site.journal.at(-1)).and.have.property('endMs')
    site.height += 3
    expect(site.hearUntil(165).excursions.event).to.not.equal(undefined)
    expect(site.hearUntil(175).excursions.event).to.equal(undefined)
  })

  it('notes a step out of the tracked band', () => {
    const { event } = new ReplayedSite(makeVolts(leaveGrid(30.6, -6), SEED)).hearUntil(60).excursions
    expect(toSeconds(event!.untrackedMs)).to.be.within(30, 32)
    expect(event).to.not.have.property('endMs')
  })

  it('ends no event while it measures nothing', () => {
    const [wave, noise] = [makeVolts(dip, SEED), makeNoise(SEED)]
    const site = new ReplayedSite((t) => (t > 50 && t < 80 ? 300 * noise() : wave(t)))
    expect(site.hearUntil(80).excursions.event).to.not.have.property('endMs')
    expect(toSeconds(site.hearUntil(95).excursions.event!.endMs)).to.be.within(80, 82)
  })

  const steady = makeVolts(calmTurns, SEED)
  for (const [title, kind, wave] of [
    ['a dip to 40 %', 'voltage', (t) => (t < 5.31 ? 1 : 0.4) * steady(t)],
    ...[12, 90, 180].map((degrees) => [
      `a jump of ${degrees}°`,
      'jump',
      makeVolts((t) => calmTurns(t) + (t < 5.31 ? 0 : degrees / 360), SEED),
    ]),
    ...[0.2, -2].map((hz) => [`a step of ${hz} Hz`, 'frequency', makeVolts(leaveGrid(5.31, hz), SEED)]),
    ['a ramp of 1 Hz/s', 'frequency', (t) => Math.cos(TURN * (50 * t - Math.max(0, t - 5.31) ** 2 / 2))],
  ] as [string, string, Curve][])
    it(`announces ${title} once, within 250 ms of its readings`, () => {
      const site = new ReplayedSite(wave)
      for (let step = 500; step < 900; step++) site.hearUntil(step / 100)
      expect(site.disturbances.map((one) => one.kind)).to.eql([kind])
      expect(site.disturbances[0]!.arrivalS - 5.31).to.be.within(0, 0.25)
    })

  it('announces and notes nothing on calm mains, however noisy they are', () => {
    for (const noise of [0, 0.01, 0.05, 0.3]) {
      const { disturbances, journal } = new ReplayedSite(makeVolts(calmTurns, SEED, noise)).hearUntil(100)
      expect([...disturbances, ...journal], `${noise}`).to.eql([])
    }
  })
})
