/** Times, sizes and rates as people write them: on the command line, in variables and in the configuration. */

const SECONDS: Readonly<Record<string, number>> = {
  ms: 0.001,
  s: 1,
  m: 60,
  h: 3600,
  d: 86_400,
  w: 604_800,
  y: 31_536_000,
}
const NUMBER = String.raw`(\d+(?:\.\d+)?)`
const PART = new RegExp(`${NUMBER} *(ms|[smhdwy])`, 'g')
const DURATION = new RegExp(`^(?:${NUMBER} *(?:ms|[smhdwy]) *)+$`)

/**
 * @param text - `90s`, `1.5h`, `1h30m`, `7d`, `1y` (365 days); a number alone is no time
 * @returns seconds, > 0; undefined when it is not a duration
 */
export function parseDuration(text: string): number | undefined {
  const trimmed = text.trim()
  if (!DURATION.test(trimmed)) return undefined
  const parts = [...trimmed.matchAll(PART)].map(([, amount, unit]) => Number(amount) * SECONDS[unit!]!)
  return positive(parts.reduce((sum, part) => sum + part))
}

const POWERS = ['', 'k', 'm', 'g', 't', 'p']

/**
 * @param text - `4096`, `10GiB` and `10Gi` (of 1024), `10GB` and `10G` (of 1000)
 * @returns whole bytes; undefined when it is not a size
 */
export function parseSize(text: string): number | undefined {
  const [, amount, prefix = '', binary] = new RegExp(`^${NUMBER} *(?:([kmgtp])(i)?)?b?$`, 'i').exec(text.trim()) ?? []
  const bytes = Math.round(
    Number(amount) * (binary === undefined ? 1000 : 1024) ** POWERS.indexOf(prefix.toLowerCase()),
  )
  return Number.isSafeInteger(bytes) ? bytes : undefined
}

/**
 * @param text - `1/3600`, `1/h`, `24/d`, `1/15m`, `50Hz`, `2 kHz`
 * @returns how often in a second, > 0; undefined when it is not a rate
 */
export function parseRate(text: string): number | undefined {
  const [, hertz, kilo] = new RegExp(`^${NUMBER} *(k?)Hz$`, 'i').exec(text.trim()) ?? []
  if (hertz !== undefined) return positive(Number(hertz) * (kilo === '' ? 1 : 1000))
  const [, times, period = ''] = new RegExp(`^${NUMBER} */ *(.+)$`).exec(text.trim()) ?? []
  const seconds = /^[a-z]/.test(period) ? parseDuration(`1${period}`) : (parseDuration(period) ?? Number(period))
  return positive(Number(times) / (seconds ?? Number.NaN))
}

function positive(value: number): number | undefined {
  return value > 0 && Number.isFinite(value) ? value : undefined
}

interface Unit {
  /** What may be written, for the reference and for errors. */
  example: string
  /** @param scale - `kairos.tau_scale` */
  read(text: string, scale: number): number | undefined
}

const TIME = 'a time such as 10m'
const RATE = 'a rate such as 1/h'

/** Units by the suffix of a key. A plain number is in the unit that the key names. */
const UNITS: readonly [ending: RegExp, unit: Unit][] = [
  [/((?<!_per)_s|_seconds(_per_day)?)$/, { example: TIME, read: secondsIn }],
  [/_ms$/, { example: 'a time such as 250ms', read: (text) => scaled(secondsIn(text), 1000) }],
  [/_mib$/, { example: 'a size such as 2GiB', read: mebibytesIn }],
  [/_bytes$/, { example: 'a size such as 10GiB', read: parseSize }],
  [/(_hz|\.requests_per_node)$/, { example: RATE, read: parseRate }],
  [/_per_minute$/, { example: RATE, read: (text) => scaled(parseRate(text), 60) }],
  [/\.(tau_max|witness_interval)$/, { example: TIME, read: (text, scale) => scaled(parseDuration(text), 1 / scale) }],
]

/** Some keys allow 0, which is no duration on the command line. */
function secondsIn(text: string): number | undefined {
  return /^0 *(ms|[smhdwy])$/.test(text.trim()) ? 0 : parseDuration(text)
}

/** Rounds down, because the keys are limits in whole MiB. */
function mebibytesIn(text: string): number | undefined {
  const bytes = parseSize(text)
  return bytes === undefined ? undefined : Math.floor(bytes / 2 ** 20)
}

function scaled(value: number | undefined, factor: number): number | undefined {
  return value === undefined ? undefined : value * factor
}

/** @returns the units that the key accepts; undefined if the key is not a time, a size or a rate */
export function unitOf(key: string): Unit | undefined {
  return UNITS.find(([ending]) => ending.test(key))?.[1]
}
