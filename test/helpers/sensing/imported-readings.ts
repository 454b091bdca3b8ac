import { writeFile } from 'node:fs/promises'
import type { Stage } from '../processes.ts'

/** A time in Unix milliseconds, and a value. */
export type Reading = [ms: number, value: number]

export const iso = (ms: number): string => new Date(ms).toISOString()

export function series(fromMs: number, stepMs: number, length: number, of: (at: number) => number): Reading[] {
  return Array.from({ length }, (_, at) => [fromMs + at * stepMs, of(at)])
}

let files = 0

export async function importInto(stage: Stage, node: string, name: string, readings: readonly Reading[]) {
  const file = stage.path(`readings-${++files}.csv`)
  const lines = readings.map(([ms, value]) => `${iso(ms)},${Object.is(value, -0) ? '-0' : value}\n`)
  await writeFile(file, `time,value\n${lines.join('')}`)
  return stage.did(node, ['signal', 'import', name, file])
}

/** Returns the readings of one site in an exported CSV file. */
export function readingsIn(csv: string, site: string): Reading[] {
  const rows = csv.split('\n').map((line) => line.split(','))
  return rows.flatMap(([time, name, value]) => (name === `"${site}"` ? [[Date.parse(time!), Number(value)]] : []))
}
