import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import mqtt from 'mqtt'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { pairBytes } from '../../../node/extras/sensing/readings/import/pairs.ts'
import { decodeProof } from '../../../node/extras/sensing/readings/proof/file.ts'
import { freePort } from '../../helpers/ports.ts'
import { document, eventually, LONG_WORK, pidOf, Stage } from '../../helpers/processes.ts'
import { startMosquitto } from '../../helpers/servers/mosquitto.ts'
import { heldAgainst, inTurns, median, quantile, type Figure } from '../figure.ts'
import { residentMb } from '../resident.ts'
import type { Influxdb } from './influxdb.ts'

const DAY_MS = 86_400_000
const RECORDING = fileURLToPath(
  new URL('../../../bootstrap/recording/seattle-weather-hourly-normals.csv', import.meta.url),
)
const KEPT = ['--push', '--keep', '400d']
const ROUNDS = 3

export async function ask(stage: Stage, path: string, init: RequestInit = {}): Promise<Response> {
  const [url, token] = await Promise.all(['api', 'api.token'].map((name) => readFile(stage.path('one', name), 'utf8')))
  const headers = { authorization: `Bearer ${token!.trim()}`, ...(init.headers as object) }
  const response = await fetch(`${url!.trim()}/api/v1/${path}`, { ...init, headers })
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
  return response
}

export async function push(url: string, body: string, token = ''): Promise<void> {
  const response = await fetch(url, {
    method: 'POST',
    headers: token === '' ? {} : { authorization: `Token ${token}` },
    body,
  })
  if (response.status !== 204) throw new Error(`a push was answered with ${response.status}: ${await response.text()}`)
}

export async function timed(work: () => Promise<unknown>): Promise<number> {
  const started = performance.now()
  await work()
  return performance.now() - started
}

/** One client sends the same pushes to both, and each answers when the readings are on its disk. */
export async function durableIngest(
  stage: Stage,
  influxdb: Influxdb | undefined,
  bodies: string[],
  series = 1,
): Promise<Figure[]> {
  const add = ['signal', 'add', `kept${series}`, ...(series > 1 ? ['--series'] : ['--rhythm', '50Hz']), ...KEPT]
  const { url, token } = await stage.json<{ url: string; token: string }>('one', add)
  const side = (send: (body: string) => Promise<void>) => {
    let round = 0
    return async (): Promise<number> => {
      const size = Math.floor(bodies.length / ROUNDS)
      const part = bodies.slice(size * round, size * ++round)
      const ms = await timed(async () => {
        for (const body of part) await send(body)
      })
      return (1000 * size * part[0]!.split('\n').length) / ms
    }
  }
  const theirs = await influxdb?.create(`kept${series}`)
  const rates = await inTurns(ROUNDS, {
    '': side((body) => push(url, body, token)),
    ...(theirs !== undefined && { 'InfluxDB: ': side((body) => push(theirs, body)) }),
  })
  const [ours, peer] = Object.entries(rates).map(([prefix, rounds]) => ({
    name: `${prefix}durable ingest ${series > 1 ? `of ${series} series` : 'by line protocol'}`,
    value: median(rounds, Number),
    unit: 'readings/s',
  }))
  return [heldAgainst(ours!, peer, '≥', series > 1 ? 0.8 : 1), ...(peer ? [peer] : [])]
}

/** Each column of the shipped recording is one signal, and one field of InfluxDB. */
export async function storedBytes(stage: Stage, influxdb: Influxdb | undefined): Promise<Figure[]> {
  const [header, ...rows] = (await readFile(RECORDING, 'utf8'))
    .trim()
    .split('\n')
    .map((line) => line.trim().split(','))
  const columns = header!.slice(1)
  const count = rows.length * columns.length
  let bytes = 0
  for (const column of columns) {
    await stage.did('one', ['signal', 'add', column, '--level', ...KEPT])
    await stage.did('one', ['signal', 'import', column, RECORDING, '--column', column])
    bytes += await bytesOfSignal(stage, column)
  }
  const ours = { name: 'stored bytes for a reading', value: bytes / count, unit: 'B' }
  if (influxdb === undefined) return [ours]
  const lines = rows.map(
    ([date, ...values]) =>
      `weather ${columns.map((column, at) => `${column}=${values[at]}`).join(',')} ${Date.parse(`${date}Z`)}000000`,
  )
  await push(await influxdb.create('weather'), lines.join('\n'))
  const peer = { name: `InfluxDB: ${ours.name}`, value: (await influxdb.storedBytes('weather')) / count, unit: 'B' }
  return [heldAgainst(ours, peer, '≤'), peer]
}

/** The segments, the index and the root, which are all that a proof of the whole signal holds besides the cell's state. */
async function bytesOfSignal(stage: Stage, name: string): Promise<number> {
  const proof = decodeProof(new Uint8Array(await (await ask(stage, `readings/${name}/proof`)).arrayBuffer()))
  const kept = [...proof.blocks, ...proof.segments].filter(([cid]) => !proof.sites[0]!.path.includes(cid))
  return kept.reduce((sum, [, bytes]) => sum + bytes.length, 0)
}

/** Imports a temperature with two decimals, at one reading a second. */
async function importYear(stage: Stage, startMs: number, days: number): Promise<void> {
  const random = mulberry32(1)
  async function* body(): AsyncGenerator<Uint8Array> {
    for (let day = 0; day < days; day++) {
      const pairs: number[] = []
      for (let second = 0; second < 86_400; second++) {
        const heat = 12 - 9 * Math.cos(day / 58) - 4 * Math.cos(second / 13_751) + 0.1 * random()
        pairs.push(1000 * (startMs + day * DAY_MS + 1000 * second), Math.round(100 * heat) / 100)
      }
      yield pairBytes(pairs)
    }
  }
  await stage.did('one', ['signal', 'add', 'year', '--level', ...KEPT])
  const headers = { 'content-type': 'application/octet-stream' }
  const answer = await ask(stage, 'readings/year/import', { method: 'POST', headers, body: body(), duplex: 'half' })
  const text = await answer.text()
  if (!text.includes(`"readings":${days * 86_400}`)) throw new Error(`the year was not imported: ${text}`)
  const isHandedIn = async () => (await (await ask(stage, 'readings')).text()).includes(`"readings":${days * 86_400},`)
  await eventually('the cell holds the year', isHandedIn, LONG_WORK.timeoutMs)
}

export async function chartAndExport(stage: Stage, days: number): Promise<Figure[]> {
  const from = (Math.floor(Date.now() / DAY_MS) - days) * DAY_MS
  const importMs = await timed(() => importYear(stage, from, days))
  const chartsMs: number[] = []
  for (let round = 0; round < 5; round++)
    chartsMs.push(await timed(async () => (await ask(stage, `readings/year/chart?from=${from}`)).json()))
  const pid = await pidOf(stage.path('one'))
  async function exported(span: number): Promise<{ ms: number; mb: number }> {
    let [mb, chunks] = [0, 0]
    const ms = await timed(async () => {
      const { body } = await ask(stage, `readings/year/export?from=${from}&to=${from + span * DAY_MS}`)
      for await (const _ of body!) if (chunks++ % 64 === 0) mb = Math.max(mb, await residentMb(pid, 'RssAnon'))
    })
    return { ms, mb }
  }
  await exported(3)
  const [short, long] = [await exported(3), await exported(30)]
  const span = days === 365 ? 'a year' : `${days} days`
  return [
    { name: 'import', value: (days * DAY_MS) / importMs, unit: 'readings/s' },
    { name: `a chart of ${span} at one reading a second`, value: quantile(chartsMs, 0.5), unit: 'ms', target: '≤ 200' },
    { name: 'the first such chart', value: chartsMs[0]!, unit: 'ms' },
    { name: 'export as CSV', value: (30 * DAY_MS) / long.ms, unit: 'readings/s' },
    { name: 'export of ten times the span: time', value: long.ms / short.ms, unit: '×', target: '≤ 11' },
    { name: 'export of ten times the span: memory', value: long.mb / short.mb, unit: '×', target: '≤ 1.1' },
  ]
}

/** Starts a mesh of its own, in which a light site keeps one MQTT reading a second, and scales its writes to a day. */
export async function lightSiteWrites(stage: Stage): Promise<Figure> {
  const port = await freePort()
  const stopBroker = await startMosquitto(stage.path('light.conf'), port)
  const url = `mqtt://127.0.0.1:${port}`
  await stage.did('full', ['init', '--name', 'full', '--profile', 'test'])
  await stage.runApart('full')
  const ticket = await stage.did('full', ['invite', '--role', 'light', '--allow', 'all', '-q'])
  await stage.did('light', ['join', ticket.trim(), '--name', 'light', '--profile', 'test'])
  await stage.runApart('light')
  await stage.did('light', ['signal', 'add', 'heat', '--mqtt', `${url}/heat`, '--level', '--keep', '30d'])
  const client = await mqtt.connectAsync(url, { reconnectPeriod: 0 })
  const timer = setInterval(() => client.publish('heat', (20 + Math.random()).toFixed(2)), 1000)
  const shown = () => document<{ input: { readings: number } }>(stage.path('light'), 'signals/heat')
  await eventually('readings arrive', async () => (await shown())!.input.readings >= 3)
  const io = `/proc/${await pidOf(stage.path('light'))}/io`
  const written = async (): Promise<number> => Number(/^write_bytes: (\d+)$/m.exec(await readFile(io, 'latin1'))![1])
  const [before, started] = [await written(), performance.now()]
  await delay(1000 * Number(process.env['BENCH_WRITES_S'] ?? 300))
  const value = (((await written()) - before) * DAY_MS) / (performance.now() - started) / 1e6
  clearInterval(timer)
  await client.endAsync().finally(stopBroker)
  return { name: 'written in a day by a light site with one MQTT reading a second', value, unit: 'MB', target: '≤ 50' }
}
