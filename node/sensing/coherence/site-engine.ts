import { BILLION, nominalHzOf } from '../../../consensus/chain/reference.ts'
import { REAL_T_STEP } from '../../../consensus/chain/summaries/summary-values.ts'
import type { Reference, SiteValue } from '../../../consensus/chain/types.ts'
import { MAX_OFFSET_PPB, roundedOmega } from '../../../protocols/phase/index.ts'
import { Q30_ONE } from '../../../wasm/index.ts'
import { coherenceValue, SILENT, type Engine } from './engine.ts'
import type { MeasuredFrequency, MeshReading } from './mesh-reading.ts'
import type { LockStatus } from './schemas.ts'
import { falseAlarm, syncFalseAlarm } from '../phase/index.ts'

/** The mean of two such values is one that a summary keeps exactly. */
const STEP = (2 * REAL_T_STEP) / Q30_ONE

/**
 * Computes all that this site says about its signal, so that its status, its events and its reports tell the same. The
 * chain's reference chooses between the transducers, which always run, and the comparison with the other sites.
 */
export class SiteEngine {
  transducers: Engine = SILENT
  readonly #compare: (() => MeshReading | undefined) | undefined
  readonly #threshold: number
  readonly #reference: () => Reference

  constructor(threshold: number, reference: () => Reference, compare?: () => MeshReading | undefined) {
    this.#compare = compare
    this.#threshold = threshold
    this.#reference = reference
  }

  /** T_P of this node: T_sync, or the T of the one transducer that runs. */
  get own(): Engine['own'] {
    const reading = this.#decidingReading
    return reading === undefined ? this.transducers.own : this.#judge(reading).own
  }

  get slip(): MeshReading['slip'] {
    return this.#decidingReading?.slip
  }

  document(): ReturnType<Engine['document']> {
    const reading = this.#decidingReading
    if (reading === undefined) return this.transducers.document()
    const { emissary, master, own } = this.#judge(reading)
    const shown = (re: number | null) => (re === null ? null : coherenceValue(this.#makeValue(re, reading), falseAlarm))
    if (emissary === null || master === null) return { emissary: shown(emissary), master: shown(master), sync: null }
    const between = { deltaMagnitude: Math.abs(master - emissary), deltaArgument: 0, realignments: 0 }
    return {
      emissary: shown(emissary),
      master: shown(master),
      sync: { ...coherenceValue(own, syncFalseAlarm), ...between },
    }
  }

  standing(): LockStatus | null {
    const reading = this.#reading
    if (reading === undefined || this.#reference() === 'oscillator') {
      const standing = this.transducers.standing()
      // The transducers know the frequency only up to whole turns between their samples.
      return standing && reading ? { ...standing, frequencyHz: reading.present?.hz ?? null } : standing
    }
    const frequencyHz = (reading.slip ? reading.present : reading.frequency)?.hz ?? null
    if (this.#judge(reading).own.collapsed) return { state: 'collapsed', leftS: null, frequencyHz }
    if (reading.warmUpS > 0) return { state: 'warming', leftS: reading.warmUpS, frequencyHz }
    return { state: frequencyHz === null ? 'unsteady' : 'off-rhythm', leftS: null, frequencyHz }
  }

  /**
   * Returns what a report says beside T.
   *
   * @param signsEvents - whether the chain has the policy key `events`
   * @returns undefined unless the site can use either reference
   */
  report(omega: number, signsEvents: boolean): Omit<SiteValue, 't'> | undefined {
    const [reading, reference] = [this.#reading, this.#reference()]
    if (reading === undefined) return undefined
    if (reference === 'oscillator') return { reference }
    const { warmUpS, event } = reading
    const dissents = warmUpS === 0 && !this.#judge(reading).own.collapsed
    const slip = dissents ? reading.slip : undefined
    const value = { reference, ...(warmUpS > 0 && { isWarming: true as const }) }
    // Such a chain takes any dissenter with another frequency for an island.
    if (!signsEvents) return dissents && !slip ? value : { ...value, ...encodeFrequency(reading.frequency, omega) }
    // When an island is named, most of its mean over 20 slots is still the frequency of the grid.
    const frequency = encodeFrequency(slip ? reading.present : reading.frequency, omega)
    return { ...value, ...frequency, ...(slip && { slip }), ...(event && { event }) }
  }

  get #reading(): MeshReading | undefined {
    return this.transducers === SILENT ? undefined : this.#compare?.()
  }

  get #decidingReading(): MeshReading | undefined {
    return this.#reference() === 'mesh' ? this.#reading : undefined
  }

  /** A role that runs only one transducer also has only that window against the mesh. */
  #judge(reading: MeshReading): { emissary: number | null; master: number | null; own: Engine['own'] } {
    const { emissary: quick, master: slow } = this.transducers.document()
    const [emissary, master] = [quick && roundToStep(reading.emissary), slow && roundToStep(reading.master)]
    return {
      emissary,
      master,
      own: this.#makeValue(((emissary ?? master ?? 0) + (master ?? emissary ?? 0)) / 2, reading),
    }
  }

  #makeValue(re: number, { nEff }: MeshReading): Engine['own'] {
    return { t: { re, im: 0 }, nEff, collapsed: re * re >= this.#threshold }
  }
}

function roundToStep(t: number): number {
  return Math.round(Math.min(1, Math.max(0, t || 0)) / STEP) * STEP
}

function encodeFrequency(frequency: MeasuredFrequency | null, omega: number): Pick<SiteValue, 'frequency'> {
  if (frequency === null) return {}
  const offsetPpb = Math.round((frequency.hz / nominalHzOf(roundedOmega(omega)) - 1) * BILLION) + 0
  const [toMs, spanMs] = [Math.round(frequency.toMs), Math.round(frequency.toMs - frequency.fromMs)]
  const fits = offsetPpb >= -BILLION && offsetPpb <= MAX_OFFSET_PPB && toMs >= 0 && spanMs >= 1
  return fits ? { frequency: { offsetPpb, toMs, spanMs } } : {}
}
