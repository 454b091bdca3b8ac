import { BILLION, nominalHzOf } from '../../../consensus/chain/reference.ts'
import { REAL_T_STEP } from '../../../consensus/chain/summaries/summary-values.ts'
import type { Reference, SiteValue } from '../../../consensus/chain/types.ts'
import { MAX_OFFSET_PPB, roundedOmega } from '../../../protocols/phase/index.ts'
import { Q30_ONE } from '../../../wasm/index.ts'
import { coherenceValue, type Engine } from './engine.ts'
import type { MeshReading } from './mesh-reading.ts'
import { falseAlarm, syncFalseAlarm } from './statistics.ts'

/** The mean of two such values is one that a summary keeps exactly. */
const STEP = (2 * REAL_T_STEP) / Q30_ONE

/**
 * Lets an engine show the site's values against the mesh in place of its own, so that the status, the events and the
 * reports all tell the same. The transducers keep running, and show again when the oscillator is the reference.
 *
 * @param reading - returns undefined while the oscillator is the reference
 */
export function withMeshReading(engine: Engine, reading: () => MeshReading | undefined, threshold: number): Engine {
  const valueOf = (re: number, nEff: number): Engine['own'] => ({
    t: { re, im: 0 },
    nEff,
    collapsed: re * re >= threshold,
  })
  function valuesOf(now: MeshReading) {
    const { emissary: quick, master: slow } = engine.document()
    const [emissary, master] = [quick && stepped(now.emissary), slow && stepped(now.master)]
    const own = valueOf(((emissary ?? master ?? 0) + (master ?? emissary ?? 0)) / 2, now.nEff)
    return { emissary, master, own }
  }
  return {
    ...engine,
    get own() {
      const now = reading()
      return now === undefined ? engine.own : valuesOf(now).own
    },
    document() {
      const now = reading()
      if (now === undefined) return engine.document()
      const { emissary, master, own } = valuesOf(now)
      const shown = (re: number | null) => (re === null ? null : coherenceValue(valueOf(re, now.nEff), falseAlarm))
      if (emissary === null || master === null) return { emissary: shown(emissary), master: shown(master), sync: null }
      const between = { deltaMagnitude: Math.abs(master - emissary), deltaArgument: 0, realignments: 0 }
      const sync = { ...coherenceValue(own, syncFalseAlarm), ...between }
      return { emissary: shown(emissary), master: shown(master), sync }
    },
    standing() {
      const now = reading()
      if (now === undefined) return engine.standing()
      const frequencyHz = now.frequency?.hz ?? null
      if (valuesOf(now).own.collapsed) return { state: 'collapsed', leftS: null, frequencyHz }
      if (now.warmUpS > 0) return { state: 'warming', leftS: now.warmUpS, frequencyHz }
      return { state: frequencyHz === null ? 'unsteady' : 'off-rhythm', leftS: null, frequencyHz }
    },
  }
}

function stepped(t: number): number {
  return Math.round(Math.min(1, Math.max(0, t || 0)) / STEP) * STEP
}

/** What a site that can use either reference reports beside its T. */
export function besideT(reading: MeshReading, reference: Reference, omega: number): Omit<SiteValue, 't'> {
  if (reference === 'oscillator') return { reference }
  const { warmUpS, frequency } = reading
  const value = { reference, ...(warmUpS > 0 && { isWarming: true as const }) }
  if (frequency === null) return value
  const offsetPpb = Math.round((frequency.hz / nominalHzOf(roundedOmega(omega)) - 1) * BILLION) + 0
  const [toMs, spanMs] = [Math.round(frequency.toMs), Math.round(frequency.toMs - frequency.fromMs)]
  const fits = offsetPpb >= -BILLION && offsetPpb <= MAX_OFFSET_PPB && toMs >= 0 && spanMs >= 1
  return fits ? { ...value, frequency: { offsetPpb, toMs, spanMs } } : value
}
