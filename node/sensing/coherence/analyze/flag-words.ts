import { CodedError } from '../../../../protocols/shared/errors.ts'
import { GIVE_RATE, SKIP_BAD } from '../../inputs/index.ts'

/** The keys of a node's `signal` as the flags of `coherence analyze`. */
const FLAGS: Readonly<Record<string, string>> = {
  omega: '--omega',
  period_s: '--period',
  rate_hz: '--rate',
  tau_max: '--tau-max',
  time_column: '--time-column',
  reference_column: '--reference-column',
  block: '--block',
  threshold: '--threshold',
  bandwidth: '--bandwidth',
  lag: '--lag',
}
/** Some keys are also ordinary words, as in "a block of 8 s" or "one cycle of omega". */
const KEY = new RegExp(`(?<![-\\w]|\\ba |cycle of )(?:${Object.keys(FLAGS).join('|')})\\b`, 'g')
/** The key `window` takes a duration or a number of samples, and each has its own flag. */
const WINDOW_FLAGS: Readonly<Record<string, string>> = {
  'window.duration': '--tau or --tau-max',
  'window.samples': '--window',
}
const OF_SETTINGS = new Set(['E_SIGNAL_CONFIG', 'E_TRANSDUCER_CONFIG', 'E_WINDOW_UNDER_CYCLE'])

/**
 * The reader also serves nodes, and so names configuration keys. This replaces them with the flags that the user typed.
 */
export function namingFlags(error: unknown): never {
  if (!(error instanceof CodedError)) throw error
  // Other errors quote the user's own text, which must stay as it is.
  const reword = (text: string) => (OF_SETTINGS.has(error.code) ? text.replace(KEY, (key) => FLAGS[key]!) : text)
  const hint = error.hint
    ?.replace(SKIP_BAD, 'give --on-bad-sample invalid')
    .replace(GIVE_RATE, 'give --rate in place of --time-column')
    .replace(/^window/, (key) => WINDOW_FLAGS[error.details?.subject ?? ''] ?? key)
  throw new CodedError(error.code, reword(error.message), { hint: hint && reword(hint) })
}
