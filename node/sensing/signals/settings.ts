import { kairos } from '../../../protocols/shared/advice.ts'
import { unescaped } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { DEFAULT_SIGNAL } from '../../../protocols/signals/index.ts'
import { Zone } from '../../base/host/time-zone.ts'
import { isNarrow, MAX_SLOW_CYCLES, MIN_READINGS, WIDEST } from '../phase/index.ts'
import type { SignalChange, SignalSettings } from './routes.ts'
import { matchesTopic } from './inputs/series-names.ts'
import type { Shape } from './types.ts'

/** `kairos signal NAME` takes these for subcommands. Later subcommands are not reserved, because signals may have their names. */
const RESERVED = ['add', 'ls', 'rm', 'show', 'help']
const OF_OSCILLATORS = ['name', 'oscillator', 'rhythmHz', 'startDegrees', 'publish', 'onlyLocked']
const OF_PMUS = ['pmuId', 'station', 'channel'] as const
const NOT_OF_PMUS = ['level', 'series', 'field', 'timeField', 'tag', 'idFields'] as const
const PMU_PORT = 4712

/** A signal has one setting of each of these groups. */
const CHOICES = [
  ['mqtt', 'serial', 'pmu', 'push'],
  ['rhythmHz', 'level'],
]

export interface Broker {
  /** Without credentials and topic. */
  url: string
  topic: string
  username?: string
  password?: string
}

export function shapeOf(settings: Pick<SignalSettings, 'rhythmHz' | 'rateHz' | 'slotS' | 'phases'>): Shape {
  const { rhythmHz, rateHz, slotS, phases = false } = settings
  const least = Math.max(1, 1 / (rhythmHz ?? rateHz ?? 1))
  // Two cycles always hold enough readings, because a wave is sampled more than twice a cycle.
  const isSparse = rhythmHz !== undefined && !phases && (rateHz ?? Infinity) * least < MIN_READINGS - 0.001
  const seconds = slotS ?? (isSparse ? 2 * least : least)
  return { omega: rhythmHz === undefined ? null : 2 * Math.PI * rhythmHz, slotUs: Math.round(seconds * 1e6) }
}

export function changedSettings(before: SignalSettings, { unset = [], ...given }: SignalChange): SignalSettings {
  const replaced = CHOICES.filter((group) => group.some((key) => Reflect.get(given, key))).flat()
  if (replaced.includes('pmu') && given.pmu === undefined) replaced.push(...OF_PMUS)
  if (replaced.includes('rhythmHz') || unset.includes('rhythmHz')) replaced.push('bandHz')
  if (unset.includes('publish')) replaced.push('onlyLocked')
  const kept = Object.entries(before).filter(([key]) => ![...unset, ...replaced].includes(key))
  return { ...Object.fromEntries(kept), ...given }
}

/** @throws {CodedError} E_INVALID_INPUT with the flag to change */
export function checkSettings(settings: SignalSettings): void {
  const { name, mqtt, serial, pmu, push = false, rhythmHz, level = false, rateHz, slotS, times } = settings
  const { phases = false } = addImpliedSettings(settings)
  checkName(name)
  if (settings.publish !== undefined) checkPublish(settings.publish, mqtt)
  need(
    !settings.onlyLocked || settings.publish !== undefined,
    '--only-locked applies to published beats',
    'give --publish',
  )
  if (settings.bandHz !== undefined) checkBand(settings, settings.bandHz)
  if (settings.oscillator === true) return checkOscillator(settings)
  need(settings.startDegrees === undefined, 'only an oscillator starts at a phase', 'leave out --start-phase')
  const inputs = [mqtt !== undefined, serial !== undefined, pmu !== undefined, push].filter(Boolean)
  const choice =
    'give either --mqtt URL, --serial DEVICE, --pmu URL or --push, or --oscillator for a signal without a sensor'
  need(inputs.length === 1, 'a signal needs exactly one input', choice)
  need(serial?.startsWith('/') ?? true, 'the serial port needs its full path', 'give a device such as /dev/ttyUSB0')
  need(serial !== undefined || settings.baud === undefined, 'only a serial port has a speed', 'leave out --baud')
  checkPmu(settings)
  if (settings.series === true) checkSeries(settings)
  else need(settings.exclude === undefined, 'only series can be excluded', 'give --series, or leave out --exclude')
  need(
    settings.series === true || (rhythmHz !== undefined) !== level,
    'a signal is a rhythm or a level',
    'give either --rhythm 50Hz or --level',
  )
  need(!(phases && level), 'a level has no phases', 'leave out --phases, or give --rhythm')
  need(
    !(settings.chain && level),
    'the chain measures a rhythm, and a level has none',
    'give --rhythm, or leave out --chain',
  )
  need(
    settings.chain === true || settings.windowS === undefined,
    'only the chain has a window',
    'give --chain, or leave out --window',
  )
  const hasTimes = push || (pmu ?? settings.timeField) !== undefined
  const hasCount = rateHz !== undefined || (hasTimes && settings.series !== true)
  need(times !== 'count' || hasCount, 'counted readings need a rate', 'give --rate')
  need(!push || settings.timeField === undefined, 'line protocol has its own times', 'leave out --time-field')
  if (settings.zone !== undefined) {
    need(settings.timeField !== undefined, 'a zone applies to the times in the messages', 'give --time-field')
    void new Zone(settings.zone)
  }
  need(push || settings.measurement === undefined, 'only line protocol has measurements', 'leave out --measurement')
  need(!push || settings.idFields === undefined, 'line protocol names its devices with tags', 'leave out --id-fields')
  if (mqtt !== undefined) brokerOf(mqtt)
  need(times !== 'utc' || hasTimes, 'the messages have no times', 'give --time-field')
  if (rhythmHz === undefined) return
  need((slotS ?? Infinity) * rhythmHz >= 0.999, 'a slot must hold at least one cycle', 'raise --slot, or leave it out')
  if (phases || rateHz === undefined) return
  const isEnough = rateHz > 2 * rhythmHz && (rateHz * shapeOf(settings).slotUs) / 1e6 >= MIN_READINGS - 0.001
  const hint = `sample more than twice a cycle, and at least ${MIN_READINGS} times a slot (--slot)`
  need(isEnough, `${rateHz} readings a second cannot show a rhythm of ${rhythmHz} Hz`, hint)
}

function checkName(name: string): void {
  need(
    name !== DEFAULT_SIGNAL,
    'the configuration defines the signal "default"',
    `use ${kairos('config set signal.…')}`,
  )
  need(!RESERVED.includes(name), `${name} is a subcommand of ${kairos('signal')}`, 'choose another name')
}

function nameFlag(setting: string): string {
  return setting.replace(/(Hz|Ms|S)$/, '').replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)
}

/** A PMU sends phases with UTC times, at its own rate. That is not stored, so it ends when the signal gets another input. */
export function addImpliedSettings(settings: SignalSettings): SignalSettings {
  const { rateHz: _, ...others } = settings
  return settings.pmu === undefined ? settings : { times: 'utc', ...others, phases: true }
}

function checkPmu(settings: SignalSettings): void {
  const { pmu, rhythmHz = 50 } = settings
  for (const key of pmu === undefined ? OF_PMUS : NOT_OF_PMUS) {
    const problem = `--${nameFlag(key)} ${pmu === undefined ? 'applies only' : 'does not apply'} to a PMU`
    need((settings[key] ?? false) === false, problem, `leave out --${nameFlag(key)}`)
  }
  if (pmu === undefined) return
  parsePmuAddress(pmu)
  need([50, 60].includes(rhythmHz), 'a PMU measures a grid of 50 or 60 Hz', 'give --rhythm 50Hz or 60Hz')
}

export function parsePmuAddress(address: string): { host: string; port: number } {
  const url = /^tcp:\/\/[^\s/?#@]+\/?$/.test(address) ? URL.parse(address) : null
  const hint = 'write it as tcp://HOST:PORT; UDP and TLS are not supported'
  need(url !== null && url.port !== '0', 'the address of the PMU is not valid', hint)
  return { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || PMU_PORT) }
}

/** @throws {CodedError} E_INVALID_INPUT unless the signal can take a stream of samples at this rate */
export function checkStream({ name, phases, rhythmHz = 0 }: SignalSettings, rateHz: number, hasTimes: boolean): void {
  need(!hasTimes, 'the samples of a stream are counted, and have no times', 'give either times or stream')
  need(!phases, `the signal ${name} takes phases, not samples`, `run ${kairos(`signal set ${name} --unset phases`)}`)
  need(rateHz > 2 * rhythmHz, `${rateHz} samples a second cannot show a rhythm of ${rhythmHz} Hz`, 'raise the rate')
}

function checkBand(settings: SignalSettings, band: readonly [number, number]): void {
  const [{ rhythmHz: nominalHz = NaN, rateHz = Infinity, phases, oscillator }, [low, high]] = [settings, band]
  need(!oscillator, 'an oscillator has one frequency, and no band', 'give one such as --rhythm 1s')
  need(low < nominalHz && nominalHz < high, 'the band must lie around the rhythm', 'give one such as --rhythm 0.7-3Hz')
  const fits = low >= 0.999 * WIDEST[0] * nominalHz && high <= WIDEST[1] * nominalHz
  need(fits, 'the band is too wide', 'let its upper end be at most six times its lower end')
  need(
    isNarrow({ nominalHz, band }) || (nominalHz * shapeOf(settings).slotUs) / 1e6 <= MAX_SLOW_CYCLES,
    `with more than ${MAX_SLOW_CYCLES} cycles in a slot, a band can span only 10 % above and below its centre`,
    'give a narrower band such as 45-55Hz, or a shorter --slot',
  )
  need(
    phases || rateHz > 2 * high,
    `${rateHz} readings a second cannot show a rhythm of ${high} Hz`,
    'sample more than twice a cycle, or lower the band',
  )
}

function checkSeries({ keepS, serial, rhythmHz, phases, chain, rateHz, publish }: SignalSettings): void {
  need(keepS !== undefined, 'series are only kept, and not compared', 'give --keep, such as --keep 365d')
  need(serial === undefined, 'a serial port has no topics or tags', 'give --mqtt or --push, or leave out --series')
  for (const [flag, value] of Object.entries({ rhythm: rhythmHz, phases, chain, rate: rateHz, publish }))
    need(!value, `series are not compared, so --${flag} does not apply`, `leave out --${flag}, or add a second signal`)
}

function checkOscillator(settings: SignalSettings): void {
  need(!settings.chain, 'an oscillator measures nothing, so it cannot feed the chain', 'leave out --chain')
  const [other] =
    Object.entries(settings).find(([key, value]) => !OF_OSCILLATORS.includes(key) && value !== false) ?? []
  const flag = other && nameFlag(other)
  need(other === undefined, `an oscillator has no sensor, so --${flag} does not apply`, `leave out --${flag}`)
  need(settings.rhythmHz !== undefined, 'an oscillator needs a rhythm', 'give one such as --rhythm 1s')
}

function checkPublish(address: string, input: string | undefined): void {
  const { url, topic } = brokerOf(address)
  const isPlain = !/[#+]|^\$|\/$/.test(topic)
  need(isPlain, 'the topic of --publish is not valid', 'give a topic without + and #, and without $ or / at its ends')
  const source = input === undefined ? undefined : brokerOf(input)
  if (source?.url !== url) return
  const isHeard = ['state', 'lag', 'beat', 'disturbance'].some((last) => matchesTopic(`${topic}/${last}`, source.topic))
  need(!isHeard, 'the signal would read what it publishes', 'give --publish a topic that --mqtt does not cover')
}

/** The topic is not parsed as a part of the URL, because it may contain `#`. */
export function brokerOf(address: string): Broker {
  const [, authority = '', path = ''] = /^(mqtts?:\/\/[^/]+)\/(.+)$/.exec(address) ?? []
  const url = URL.parse(authority)
  const hint =
    'write it as mqtt://HOST/TOPIC or mqtts://USER:PASSWORD@HOST:PORT/TOPIC; in a password or a topic, write @ as %40, ' +
    'and in a password also / as %2F, ? as %3F and # as %23'
  // One of these characters in a password would turn a part of it into the host or the topic, which everybody can see.
  const isAmbiguous = /[?#]/.test(authority) || path.includes('@')
  need(url !== null && url.hostname !== '' && !isAmbiguous, 'the address of the broker is not valid', hint)
  const topic = unescaped(path)
  const levels = topic.split('/')
  const isFilter = levels.every((one, at) => /^([^#+\0]*|\+)$/.test(one) || (one === '#' && at === levels.length - 1))
  need(isFilter, 'the topic is not valid', 'a + stands for one whole level, and a # for all levels at the end')
  return {
    url: `${url.protocol}//${url.host}`,
    topic,
    ...(url.username !== '' && { username: unescaped(url.username) }),
    ...(url.password !== '' && { password: unescaped(url.password) }),
  }
}

function need(condition: boolean, message: string, hint: string): asserts condition {
  if (!condition) throw new CodedError('E_INVALID_INPUT', message, { hint })
}
