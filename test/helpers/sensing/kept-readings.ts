import { readFile } from 'node:fs/promises'
import { readSegment } from '../../../node/extras/sensing/readings/segments.ts'
import { eventually, type Stage } from '../processes.ts'

export type Pair = [timeUs: number, value: number]
export const QUICK_HAND_IN = { KAIROS_READINGS_HAND_IN_S: '1' }

export const byTime = (a: Pair, b: Pair): number => a[0] - b[0] || a[1] - b[1]

/** Readings a little over a second apart, with values that need all their bits. */
export function someReadings(fromMs: number, length: number): Pair[] {
  return Array.from({ length }, (_, k) => [1000 * fromMs + 1_000_003 * k, Math.sin(fromMs + k) * 230])
}

export async function callApi(stage: Stage, node: string, path: string, init: RequestInit = {}): Promise<Response> {
  const read = async (file: string) => (await readFile(stage.path(node, file), 'utf8')).trim()
  return fetch(`${await read('api')}${path}`, {
    ...init,
    headers: { ...init.headers, authorization: `Bearer ${await read('api.token')}` },
  })
}

export function pushLines(stage: Stage, node: string, name: string, pairs: readonly Pair[]): Promise<Response> {
  const body = pairs.map(([timeUs, value]) => `m v=${value} ${timeUs}000`).join('\n')
  return callApi(stage, node, `/api/v2/write?bucket=${name}`, { method: 'POST', body })
}

/** @param prefix - `SIGNAL/SITE`, with the name of the site */
export async function pinsOfReadings(
  stage: Stage,
  node: string,
  prefix: string,
): Promise<{ cid: string; name: string }[]> {
  const { pins } = await stage.json<{ pins: { cid: string; name: string }[] }>(node, ['pin', 'ls', '--features'])
  return pins.filter(({ name }) => name.startsWith(`readings/${prefix}`))
}

/** Reads the pinned segments as plain files, so that a reading that is stored twice shows twice. */
export async function storedReadings(stage: Stage, node: string, prefix: string, bin?: string): Promise<Pair[]> {
  const pairs: Pair[] = []
  for (const { cid } of await pinsOfReadings(stage, node, `${prefix}.parquet`)) {
    const file = stage.path(`${node}-${cid}`)
    const bytes = await readFile(file).catch(() =>
      stage.did(node, ['get', cid, '-o', file], { bin }).then(() => readFile(file)),
    )
    const { timesUs, values } = readSegment(bytes)
    timesUs.forEach((timeUs, at) => pairs.push([timeUs, values[at]!]))
  }
  return pairs.sort(byTime)
}

export async function handedIn(stage: Stage, node: string): Promise<void> {
  await eventually(`${node} has handed in its backlog`, async () =>
    /^kairos_readings_backlog_bytes 0$/m.test(await (await callApi(stage, node, '/metrics')).text()),
  )
}
