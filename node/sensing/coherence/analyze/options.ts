import { CodedError } from '../../../../protocols/shared/errors.ts'
import { signalStep, type SignalConfig } from '../../inputs/index.ts'
import type { Form, TransducerConfig, Window } from '../../phase/index.ts'

/** What to analyse and how; the flags of `coherence analyze`. */
export interface AnalyzeOptions {
  /** CSV with a header, NDJSON, EDF or WAV; `-` reads the live stream */
  readonly file: string
  /** raw real samples, with `block` */
  readonly column?: string | undefined
  /** samples per Goertzel block */
  readonly block?: number | undefined
  /** phases, rad */
  readonly phaseColumn?: string | undefined
  /** phases of a second signal, rad: p_k = conj(u_k)·e^{iQ_k}, without the rotation by ω */
  readonly referenceColumn?: string | undefined
  /** sample k is at k/rate, and every sample counts */
  readonly rateHz?: number | undefined
  /** seconds; the first sample only starts the clock */
  readonly timeColumn?: string | undefined
  /** the time zone of times that name none; default UTC */
  readonly zone?: string | undefined
  /** conditions of the form COLUMN=VALUE, which a row must meet to be read */
  readonly where?: readonly string[] | undefined
  /** rad/s */
  readonly omega?: number | undefined
  /** 2π/ω, seconds */
  readonly periodS?: number | undefined
  /** default `ref` */
  readonly form?: Form | undefined
  /** L; default 1 */
  readonly lag?: number | undefined
  /**
   * Exactly one of three options sets the window: tau or tau_max (seconds) for a leaky one, or samples for a boxcar.
   */
  readonly tauS?: number | undefined
  readonly tauMaxS?: number | undefined
  readonly window?: number | undefined
  /** I_c; default .95 */
  readonly threshold?: number | undefined
  /** W/f for phases filtered to a width of W Hz at f samples a second; in (0, 1], default 1. */
  readonly bandwidth?: number | undefined
  /** a point of the series every N samples of T; default about two hundred points */
  readonly every?: number | undefined
  /** Additional markers for a missing value. */
  readonly missing?: readonly string[] | undefined
  /** default `stop` */
  readonly onBadSample?: 'stop' | 'invalid' | undefined
}

/** @throws CodedError E_USAGE when options contradict each other or one is missing, naming it */
export function signalOf(options: AnalyzeOptions): SignalConfig {
  const { file, column, block, phaseColumn, referenceColumn, rateHz, timeColumn, omega, periodS } = options
  need(isOne(column, phaseColumn), 'choose what to read: give --column with --block, or --phase-column')
  need((column === undefined) === (block === undefined), '--column and --block go together')
  need(isOne(rateHz, timeColumn), 'the times of the samples are unknown: give --rate or --time-column')
  need(omega === undefined || periodS === undefined, 'give --omega or --period, not both')
  const form = options.form ?? 'ref'
  const rotates = form !== 'auto' && referenceColumn === undefined
  need(
    !rotates || omega !== undefined || periodS !== undefined,
    'the rhythm to look for is missing: give --omega or --period',
  )
  need(referenceColumn === undefined || form === 'ref', '--reference-column needs --form ref')
  return {
    source: file === '-' ? 'stdin' : 'recording',
    path: file,
    column,
    phase_column: phaseColumn,
    reference_column: referenceColumn,
    block,
    rate_hz: rateHz,
    time_column: timeColumn,
    zone: options.zone,
    where: options.where,
    omega,
    period_s: periodS,
    speed: 'max',
    missing: options.missing,
    on_bad_sample: options.onBadSample,
  }
}

/** @throws CodedError E_USAGE when the window is missing, or --every or --lag is invalid */
export function transducerOf(options: AnalyzeOptions, signal: SignalConfig, omega: number): TransducerConfig {
  const { form = 'ref', lag, threshold, bandwidth, every } = options
  need(lag === undefined || form !== 'ref', '--lag goes with --form auto or cyclic')
  need(every === undefined || (Number.isInteger(every) && every > 0), '--every takes a whole number above 0')
  return {
    name: 'analysis',
    form,
    omega,
    window: windowOf(options),
    step: signalStep(signal),
    shortWindow: 'hold',
    ...(lag === undefined ? {} : { lag }),
    ...(threshold === undefined ? {} : { threshold }),
    ...(bandwidth === undefined ? {} : { relativeBandwidth: bandwidth }),
  }
}

function windowOf({ tauS, tauMaxS, window }: AnalyzeOptions): Window {
  need(isOne(tauS, tauMaxS, window), 'choose the length of the window with one of --tau, --tau-max and --window')
  if (tauS !== undefined) return { tau: tauS }
  return tauMaxS !== undefined ? { tauMax: tauMaxS } : { samples: window ?? 1 }
}

/** Whether exactly one of the values is given. */
export function isOne(...values: unknown[]): boolean {
  return values.filter((value) => value !== undefined).length === 1
}

/** @throws CodedError E_USAGE */
export function need(condition: boolean, hint: string): void {
  if (!condition) throw new CodedError('E_USAGE', `these options cannot be combined: ${hint}`, { hint })
}
