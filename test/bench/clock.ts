import { setTimeout as delay } from 'node:timers/promises'
import { clockOff } from '../helpers/cell-faults.ts'
import { chronyOffsetMs } from '../helpers/chrony.ts'
import { Operators } from '../helpers/operators.ts'
import { freePort } from '../helpers/ports.ts'
import { document, eventually } from '../helpers/processes.ts'
import { quantile, type Figure, type Report } from './figure.ts'

const NAMES = ['alpha', 'beta', 'gamma', 'delta']
const SETTLE_MS = 12_000
const MEASURE_MS = 10_000
const SAMPLE_EVERY_MS = 100
const IDLE_EPOCH_MS = 5000

interface Time {
  boundMs: number | null
  hostAheadMs: number
}

const timeOf = (mesh: Operators, name: string) => document<Time>(mesh.stage.path(name), 'time')

export async function benchClock(): Promise<Report> {
  const remarks = [
    'All processes read the same clock of one machine, so the differences between their offsets from it are their true ' +
      'errors. Nothing drifts here; the property tests cover drift, asymmetric delay and liars.',
  ]
  const port = await freePort()
  const stream = await withMesh({}, async (mesh) => [
    ...(await spread(mesh, 'over the stream', 1000)),
    await newcomer(mesh),
  ])
  const env = { KAIROS_TIME_UDP_LISTEN: '127.0.0.1:0', KAIROS_TIME_HOST_ERROR_MS: '1' }
  const udp = await withMesh(
    env,
    async (mesh) => {
      const figures = await spread(mesh, 'with UDP', 26)
      const offsetMs = await chronyOffsetMs(port, mesh.stage.path()).catch(
        (error: Error) => void remarks.push(`chronyd was not measured: ${error.message}`),
      )
      if (offsetMs === undefined) return figures
      return [
        ...figures,
        { name: 'error of `chronyd -Q` reading our SNTP', value: Math.abs(offsetMs), unit: 'ms', target: '≤ 1' },
      ]
    },
    { KAIROS_TIME_SNTP_LISTEN: `127.0.0.1:${port}` },
  )
  return { figures: [...stream, ...udp], remarks }
}

/** Four operators with one process each, and no signal. @param first - further settings of the first node */
async function withMesh(
  env: NodeJS.ProcessEnv,
  measure: (mesh: Operators) => Promise<Figure[]>,
  first: NodeJS.ProcessEnv = {},
): Promise<Figure[]> {
  const mesh = await Operators.open()
  try {
    await mesh.found(NAMES, IDLE_EPOCH_MS)
    await Promise.all(
      NAMES.map((name, at) =>
        mesh.runApart(name, { KAIROS_SIGNAL_SOURCE: 'none', ...env, ...(at === 0 ? first : {}) }),
      ),
    )
    for (const name of NAMES)
      await eventually(`${name} is in step`, async () => typeof (await timeOf(mesh, name))?.boundMs === 'number')
    await delay(SETTLE_MS)
    return await measure(mesh)
  } finally {
    await mesh.close()
  }
}

async function spread(mesh: Operators, how: string, targetUs: number): Promise<Figure[]> {
  const [spreads, bounds]: number[][] = [[], []]
  for (const end = performance.now() + MEASURE_MS; performance.now() < end; await delay(SAMPLE_EVERY_MS)) {
    const times = await Promise.all(NAMES.map(async (name) => (await timeOf(mesh, name))!))
    const offsets = times.map(({ hostAheadMs }) => hostAheadMs)
    spreads.push(1000 * (Math.max(...offsets) - Math.min(...offsets)))
    bounds.push(...times.map(({ boundMs }) => 1000 * boundMs!))
  }
  return [
    {
      name: `spread of mesh time ${how}, four processes, p99`,
      value: quantile(spreads, 0.99),
      unit: 'µs',
      target: `≤ ${targetUs}`,
    },
    { name: `stated bound ${how}, median`, value: quantile(bounds, 0.5), unit: 'µs' },
  ]
}

async function newcomer(mesh: Operators): Promise<Figure> {
  await mesh.join('late', NAMES[0]!, 'light')
  const started = performance.now()
  await mesh.runApart('late', clockOff(500 / 60_000))
  await eventually('the newcomer is in step', async () => {
    const time = await timeOf(mesh, 'late')
    return time !== undefined && (time.boundMs ?? Infinity) < 25 && Math.abs(time.hostAheadMs - 500) < 2
  })
  return {
    name: 'a node whose clock is 500 ms off is in step after',
    value: (performance.now() - started) / 1000,
    unit: 's',
    target: '≤ 10',
  }
}
