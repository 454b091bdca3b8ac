import type { Role } from '../../../protocols/admission/index.ts'
import type { Config } from '../../base/config/schema.ts'
import { ROLES } from '../../base/host/roles.ts'
import { MIN_EFFECTIVE_SAMPLES, type Reference, collapseTaus, decayFor, type TransducerConfig } from '../phase/index.ts'
import type { EngineInit } from './engine.ts'
import { signalOmega, signalStep, type SignalConfig } from '../inputs/index.ts'

/** The configuration's `signal` section as the ingest takes it: ω from `period_s`, else from `kairos.omega`. */
export function signalConfig(config: Config): SignalConfig {
  const { reference: _reference, key: _key, ...signal } = config.signal
  const own = signal.period_s === undefined && signal.reference_column === undefined
  return { ...signal, ...(own ? { omega: config.kairos.omega } : {}) }
}

/** The samples that the transducers get. */
export interface SampleShape {
  omega: number
  /** Seconds between samples; undefined if they are irregular. */
  step: number | undefined
  /** The share of the samples that is independent; by default all. */
  independent?: number
  /** Each transducer's `tau_max` in seconds; by default that of the configuration. */
  windows?: Windows
  reference?: Reference | undefined
}

export type Windows = Readonly<Record<'master' | 'emissary', number>>

/** The shortest `tau_max` that holds enough independent samples for a phase lock (docs/internals/coherence.md §6). */
export function shortestWindow(step: number, independent: number, threshold: number): number {
  return (1.001 * step * collapseTaus(threshold)) / -Math.log(decayFor(MIN_EFFECTIVE_SAMPLES, independent))
}

/** Configures the transducers of a role. */
export function engineInit(
  config: Config,
  role: Role,
  { omega, step, independent, windows, reference }: SampleShape,
): EngineInit {
  const threshold = config.kairos.coherence_threshold
  const transducer = (name: keyof Windows): TransducerConfig => ({
    name,
    omega,
    window: { tauMax: windows?.[name] ?? config[name].tau_max * config.kairos.tau_scale },
    step,
    threshold,
    ...(independent !== undefined && { relativeBandwidth: independent }),
    ...(reference !== undefined && { reference }),
  })
  return {
    emissary: ROLES[role].emissary && config.emissary.enabled ? transducer('emissary') : undefined,
    master: ROLES[role].master && config.master.enabled ? transducer('master') : undefined,
    threshold,
    phaseThreshold: config.sync.phase_threshold,
  }
}

export function sampleShapeOf(signal: SignalConfig): SampleShape {
  return { omega: signalOmega(signal), step: signalStep(signal) }
}
