import mqtt from 'mqtt'
import type { SignalComparison } from '../../node/sensing/signals/routes.ts'
import { MOSQUITTO, startMosquitto } from '../helpers/servers/mosquitto.ts'
import { freePort } from '../helpers/ports.ts'
import { document, eventually, Stage } from '../helpers/processes.ts'
import { compared, mains, virtualSite } from '../helpers/sensing/signal-sites.ts'
import type { Figure, Report } from './figure.ts'
import { INFLUXDB_VERSION, startInfluxdb } from './signals/influxdb.ts'
import { chartAndExport, durableIngest, storedBytes, lightSiteWrites } from './signals/readings.ts'
import { ingestAtScale, silentSite } from './signals/scale.ts'
import { manySeries, SIMULATED_DAYS } from './signals/series.ts'

const SAMPLES = 2_000_000
const LINES_A_PUSH = 5000
const SAMPLES_A_MESSAGE = 500
/** The samples are stamped at this rate, so that they all lie in the past. */
const RATE_HZ = 10_000
/** The days of readings behind the chart. The export needs 30. */
const DAYS = Math.max(30, Number(process.env['BENCH_DAYS'] ?? 365))
const RHYTHM = ['--rhythm', '50Hz']

/** How fast a node in a process of its own takes samples, how well two sites are compared, and what kept readings cost. */
export async function benchSignals(): Promise<Report> {
  const stage = await Stage.open()
  const influxdb = INFLUXDB_VERSION === undefined ? undefined : await startInfluxdb(stage.path('influxdb'))
  try {
    await stage.did('one', ['init', '--profile', 'test'])
    await stage.runApart('one')
    const figures = [
      ...accuracy(),
      await byLineProtocol(stage),
      ...(MOSQUITTO === undefined ? [] : [await byMqtt(stage)]),
      ...(await durableIngest(stage, influxdb, pushes())),
      ...(await storedBytes(stage, influxdb)),
      ...(await manySeries(stage, influxdb)),
      ...(await ingestAtScale(stage)),
      await silentSite(stage),
      ...(await chartAndExport(stage, DAYS)),
      ...(MOSQUITTO === undefined ? [] : [await lightSiteWrites(stage)]),
    ]
    const remarks = [
      `A push has ${LINES_A_PUSH} lines, and an MQTT message ${SAMPLES_A_MESSAGE} samples. The wandering wave runs under a virtual clock.`,
      `The pins and bytes of 300 series come from ${SIMULATED_DAYS} days under a virtual clock, and the pins are scaled to a year.`,
      ...(MOSQUITTO === undefined ? ['MQTT was not measured, because Mosquitto is missing.'] : []),
      influxdb === undefined
        ? 'InfluxDB was not measured, because `influxd` is not on the PATH.'
        : `The peer is InfluxDB ${INFLUXDB_VERSION}. Stored bytes are those of one copy of the hourly Seattle weather, with the index.`,
    ]
    return { figures, remarks }
  } finally {
    await influxdb?.stop()
    await stage.close()
  }
}

function accuracy(): Figure[] {
  const [a, b] = [0, 30].map((lag) => virtualSite(`at ${lag}`, { rhythmHz: 50 }).hear(mains(lag, lag + 1), 120))
  const { together, sites } = compared(a!, b!)
  return [
    { name: 'together, two sites on 50 Hz that wanders ± 50 mHz', value: together!, unit: '', target: '≥ 0.99' },
    { name: 'error of their lag', value: Math.abs(sites[1]!.lag!.degrees - 30), unit: '°', target: '≤ 1' },
  ]
}

/** The samples in batches, each with the Unix time of its first one in microseconds. */
function batchesOf(size: number): { us: number; values: number[] }[] {
  const wave = mains(0)
  const startUs = 1e6 * Math.floor(Date.now() / 1000 - SAMPLES / RATE_HZ - 10)
  return Array.from({ length: SAMPLES / size }, (_, batch) => ({
    us: startUs + (1e6 * batch * size) / RATE_HZ,
    values: Array.from({ length: size }, (__, k) => Math.round(100 * wave((batch * size + k) / RATE_HZ)) / 100),
  }))
}

function pushes(): string[] {
  return batchesOf(LINES_A_PUSH).map(({ us, values }) =>
    values.map((value, k) => `mains,site=north volts=${value} ${us + (1e6 * k) / RATE_HZ}000`).join('\n'),
  )
}

async function inputOf(stage: Stage, name: string) {
  return (await document<SignalComparison>(stage.path('one'), `signals/${name}`))?.input
}

async function rateOf(stage: Stage, name: string, label: string, send: () => Promise<void>): Promise<Figure> {
  const started = performance.now()
  await send()
  await eventually('all samples are accepted', async () => (await inputOf(stage, name))?.readings === SAMPLES, 30_000)
  return { name: label, value: (1000 * SAMPLES) / (performance.now() - started), unit: 'samples/s', target: '≥ 100000' }
}

async function byLineProtocol(stage: Stage): Promise<Figure> {
  const { url, token } = await stage.json<{ url: string; token: string }>('one', [
    'signal',
    'add',
    'a',
    '--push',
    ...RHYTHM,
  ])
  const bodies = pushes()
  return rateOf(stage, 'a', 'ingest by line protocol', async () => {
    for (const body of bodies) await fetch(url, { method: 'POST', headers: { authorization: `Token ${token}` }, body })
  })
}

async function byMqtt(stage: Stage): Promise<Figure> {
  const port = await freePort()
  const stop = await startMosquitto(stage.path('mosquitto.conf'), port)
  const url = `mqtt://127.0.0.1:${port}`
  try {
    await stage.did('one', [
      'signal',
      'add',
      'b',
      '--mqtt',
      `${url}/b`,
      ...RHYTHM,
      '--rate',
      `${RATE_HZ}`,
      '--time-field',
      't',
    ])
    await eventually('the node has subscribed', async () => (await inputOf(stage, 'b'))?.problem === null)
    const messages = batchesOf(SAMPLES_A_MESSAGE).map(({ us, values }) => JSON.stringify({ t: us, value: values }))
    const client = await mqtt.connectAsync(url, { reconnectPeriod: 0 })
    return await rateOf(stage, 'b', 'ingest by MQTT', async () => {
      for (const message of messages) await client.publishAsync('b', message)
      await client.endAsync()
    })
  } finally {
    await stop()
  }
}
