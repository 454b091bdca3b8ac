// Replays waves through the code of the sites and of the chain, in virtual time and with one epoch for each slot.
import { judgeEvents } from '../../../consensus/chain/events.ts'
import { bandPpm, isLocked, verdictOf } from '../../../consensus/chain/reference.ts'
import type { MeshState, SiteEvent } from '../../../consensus/chain/types.ts'
import { SILENT } from '../../../node/sensing/coherence/engine.ts'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { quantise } from '../../../node/sensing/phase/global/quantise.ts'
import type { Disturbance } from '../../../node/sensing/phase/tracking/quick-emissary.ts'
import { SiteEngine } from '../../../node/sensing/coherence/site-engine.ts'
import type { Learned } from '../../../node/sensing/signals/learned.ts'
import { NamedSignal } from '../../../node/sensing/signals/own-signal.ts'
import { Excursions } from '../../../node/sensing/signals/reference/excursions.ts'
import { pack, unpack } from '../../../node/sensing/signals/reference/packing.ts'
import { comparingOnce, readingOf } from '../../../node/sensing/signals/reference/rules.ts'
import { findSlip } from '../../../node/sensing/signals/reference/slip.ts'
import type { SignalSettings } from '../../../node/sensing/signals/routes.ts'
import { SlotSeries } from '../../../node/sensing/signals/sites.ts'
import { slotsFromBytes, slotsToBytes, tracksToBytes } from '../../../protocols/signals/index.ts'
import { START_S } from './signal-sites.ts'

/** A reading, or the turns of a phase, by the seconds since the start. A reading of NaN is lost. */
export type Curve = (timeS: number) => number

export function makeNoise(seed: number): () => number {
  const random = mulberry32(seed)
  return () => Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random())
}

/** Mains with a third harmonic, and with noise of this share of the amplitude. */
export function makeVolts(turns: Curve, seed = 1, noiseShare = 0.002): Curve {
  const noise = makeNoise(seed)
  return (timeS) => {
    const angle = 2 * Math.PI * turns(timeS) + seed
    return 325 * (Math.cos(angle) + 0.03 * Math.cos(3 * angle) + noiseShare * noise())
  }
}

/** A grid that is 21 mHz fast and wanders by 15 mHz. */
export const calmTurns: Curve = (timeS) => 50.021 * timeS + 0.225 * Math.sin(timeS / 15)

export function leaveGrid(atS: number, offsetHz: number): Curve {
  return (timeS) => calmTurns(timeS) + offsetHz * Math.max(0, timeS - atS)
}

/** Faults of a healthy site at the second 50.3, none of which makes it an island. */
export const FAULTS: Readonly<Record<string, Curve>> = {
  'a jump of 45°': (t) => calmTurns(t) + (t > 50.3 ? 0.125 : 0),
  'a jump of 175°': (t) => calmTurns(t) + (t > 50.3 ? 0.486 : 0),
  'three lost samples of a counted stream': (t) => calmTurns(t > 50.3 ? t + 3 / 400 : t),
  'a step of its time by 1.507 s': (t) => (t < 50.3 ? calmTurns(t) : t < 51.807 ? NaN : calmTurns(t - 1.507)),
}

export interface ReplayOptions {
  settings?: Partial<SignalSettings>
  rateHz?: number
  /** The times of the readings vary by this share of their distance. */
  jitter?: number
  /** How the slots travel: as in a small mesh, as in a large one, or as release 0.6.0 sends them. */
  wire?: 'whole' | 'packed' | 'old'
  signsEvents?: boolean
  /** What the site knew before a restart. */
  learned?: Learned
  /** The first second that gets an epoch. */
  fromS?: number
}

export class ReplayedSite {
  readonly signal: NamedSignal
  /** What the other sites have heard. */
  readonly heard: SlotSeries
  readonly excursions: Excursions
  readonly disturbances: (Disturbance & { arrivalS: number })[] = []
  readonly journal: SiteEvent[] = []
  height = 0
  readonly #wave: Curve
  readonly #options: ReplayOptions
  readonly #random = mulberry32(3)
  #sent = 0
  #nowS = 0

  constructor(wave: Curve, options: ReplayOptions = {}) {
    const settings = { name: 'x', push: true, times: 'utc', rhythmHz: 50, ...options.settings } as const
    this.#wave = wave
    this.#options = options
    this.excursions = new Excursions({
      nominalHz: settings.rhythmHz,
      chain: () => ({ bandPpm: bandPpm({}, settings.rhythmHz), height: this.height }),
      note: (event) => this.journal.push(event),
    })
    this.signal = new NamedSignal(settings, {
      meshTime: { now: () => 1000 * (START_S + this.#nowS), boundMs: () => 0, fromHost: (ms: number) => ms } as never,
      now: () => 1000 * this.#nowS,
      ...(options.learned && { learned: options.learned }),
      onSlot: (slot, finding) => {
        this.heard.add(
          slotsFromBytes(slotsToBytes([slot]), options.wire === 'old' ? undefined : tracksToBytes([slot]))[0]!,
        )
        this.excursions.take(this.signal.series, finding!)
      },
      onDisturbance: (disturbance) => this.disturbances.push({ ...disturbance, arrivalS: this.#nowS }),
    })
    this.heard = new SlotSeries(this.signal.series)
  }

  hearUntil(untilS: number): this {
    const { rateHz = 400, jitter = 0 } = this.#options
    const times: number[] = []
    while (this.#sent <= untilS * rateHz) times.push((this.#sent++ + jitter * this.#random()) / rateHz)
    this.#nowS = untilS
    this.signal.take({ values: times.map((timeS) => this.#wave(timeS)), times: times.map((timeS) => START_S + timeS) })
    return this
  }
}

/** Each site is an operator whose cell is named by its index. An echo repeats the first site's slots. */
export function replayGrid(waves: readonly (Curve | 'echo')[], seconds: number, options: ReplayOptions = {}) {
  const { wire, signsEvents = true, fromS = 40 } = options
  const sites: ReplayedSite[] = []
  for (const wave of waves) sites.push(wave === 'echo' ? sites[0]! : new ReplayedSite(wave, options))
  const { omega, slotUs } = sites[0]!.heard
  const policy = { collapseThreshold: quantise(0.95), reference: 'mesh', ...(signsEvents && { events: true }) }
  const state = { policy, reference: { used: 'mesh', next: 'mesh' } } as MeshState
  let reading
  const engine = new SiteEngine(
    0.95,
    () => 'mesh',
    () => reading,
  )
  engine.transducers = { ...SILENT, document: () => ({ emissary: {}, master: {}, sync: null }) as never }
  const epochs = []
  for (let timeS = fromS; timeS <= seconds; timeS += slotUs / 1e6) {
    for (const site of sites) site.hearUntil(timeS).height += 1
    const all = sites.map(({ heard }) => ({
      weight: 1 / sites.length,
      offers: [wire === 'packed' ? unpack(pack(heard)) : heard],
    }))
    const counted = sites.map(({ signal: { series }, excursions: { event } }, at) => {
      const [others, compare] = [{ ownWeight: 1 / sites.length, others: all.toSpliced(at, 1) }, comparingOnce()]
      reading = { ...readingOf(series, others, compare), slip: findSlip(series, others, compare), event }
      const t = [quantise(engine.own.t.re), 0] as const
      return {
        t,
        ...engine.report(omega!, signsEvents),
        omega: omega!,
        weight: 1,
        cell: `${at}`,
        author: Uint8Array.of(at),
      }
    })
    const collapsed = 3 * counted.filter((site) => isLocked(site, policy)).length >= 2 * sites.length
    const init = { all: counted, counted, totalWeight: sites.length, collapsed, isLone: false }
    epochs.push({ timeS, collapsed, ...verdictOf(state, init), ...judgeEvents(state, init) })
  }
  return epochs
}

/** Returns the greatest total vector error of the slots of one site, as a share. */
export function measureVectorError(turns: Curve, seconds: number): number {
  const { signal } = new ReplayedSite((timeS) => Math.cos(2 * Math.PI * turns(timeS)), { rateHz: 1000 }).hearUntil(
    seconds,
  )
  const errors = [...signal.series.slots.values()].map(({ number, value, track }) => {
    const angle = 2 * Math.PI * turns(number - START_S)
    return Math.hypot(value * track!.re - Math.cos(angle), value * track!.im - Math.sin(angle))
  })
  return Math.max(...errors)
}
