import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Sensor } from './plan.ts'

export const RECORDING = fileURLToPath(new URL('../recording/seattle-weather-hourly-normals.csv', import.meta.url))

const HOURS_A_DAY = 24
const DAYS_A_YEAR = 365
/** A site takes no more days than this in a second, because each day is 24 readings. A faster replay skips days. */
const MAX_RHYTHM_HZ = 30
/** The late sensor shows that a constant lag does not matter. */
export const LATE_HOURS = 6
/** The fast sensor gains a day on the others in this many slots. */
const SLOTS_PER_GAINED_DAY = 10
/** Each thermometer has an error of its own, of up to this many °C, so that no two sites send the same readings. */
const NOISE_CELSIUS = 0.2

/** A day of the recording is one cycle of the rhythm. */
export function rhythmHzOf(daysPerSecond: number): number {
  return Math.min(daysPerSecond, MAX_RHYTHM_HZ)
}

/** How many cycles a sensor plays in a second. A slot lasts a second, or a cycle if that is longer. */
export function paceHzOf(sensor: Sensor, daysPerSecond: number): number {
  const rhythmHz = rhythmHzOf(daysPerSecond)
  return sensor === 'fast' ? rhythmHz + Math.min(1, rhythmHz) / SLOTS_PER_GAINED_DAY : rhythmHz
}

/** @returns the temperature of each hour of the year, from midnight on 1 January */
export function readTemperatures(): number[] {
  const [header = '', ...rows] = readFileSync(RECORDING, 'utf8').trim().split(/\r?\n/)
  const column = header.split(',').indexOf('temperature')
  const hours = rows.map((row) => Number(row.split(',')[column]))
  // The recording begins at one o'clock, so the last hour of the year stands in for the first.
  return [hours.at(-1)!, ...hours]
}

/**
 * The readings that a sensor takes from `fromMs` until before `toMs`. The place in the recording follows from the clock
 * alone, so that sites agree on it without talking, also after a restart.
 */
export function readingsOf(
  temperatures: readonly number[],
  { sensor, daysPerSecond }: { sensor: Sensor; daysPerSecond: number },
  fromMs: number,
  toMs: number,
): { values: number[]; times: number[] } {
  const stepMs = 1000 / (HOURS_A_DAY * paceHzOf(sensor, daysPerSecond))
  const daysPerCycle = daysPerSecond / rhythmHzOf(daysPerSecond)
  const first = Math.ceil(fromMs / stepMs)
  const steps = Array.from({ length: Math.ceil(toMs / stepMs) - first }, (_, at) => first + at)
  const values = steps.map((step) => {
    const hours = step - (sensor === 'late' ? LATE_HOURS : 0)
    const day = Math.floor(Math.floor(hours / HOURS_A_DAY) * daysPerCycle) % DAYS_A_YEAR
    const celsius = temperatures[day * HOURS_A_DAY + (hours % HOURS_A_DAY)]!
    return Number((celsius + NOISE_CELSIUS * (2 * Math.random() - 1)).toFixed(2))
  })
  return { values, times: steps.map((step) => step * stepMs) }
}
