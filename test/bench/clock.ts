import { setTimeout as delay } from 'node:timers/promises'
import { clockOff } from '../helpers/cell/cell-faults.ts'
import { chronyOffsetMs } from '../helpers/servers/chrony.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { freePort } from '../helpers/ports.ts'
import { document, eventually } from '../helpers/processes.ts'
import { quantile, type Figure, type Report } from './figure.ts'

const NAMES = ['alpha', 'beta', 'gamma', 'delta']
const SETTLE_MS = 12_000
const MEASURE_MS = 10_000
const SAMPLE_EVERY_MS = 200
const IDLE_EPOCH_MS = 5000

interface Time {
  state: string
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
  const [stream, udp] = [await Operators.open(), await Operators.open()]
  try {
    // Both meshes settle at the same time, because most of this benchmark is waiting.
    const overUdp = { KAIROS_TIME_UDP_LISTEN: '127.0.0.1:0', KAIROS_TIME_HOST_ERROR_MS: '1' }
    await Promise.all([stream.found(NAMES, IDLE_EPOCH_MS), udp.found(NAMES, IDLE_EPOCH_MS)])
    await Promise.all([start(stream, {}), start(udp, overUdp, { KAIROS_TIME_SNTP_LISTEN: `127.0.0.1:${port}` })])
    await delay(SETTLE_MS)
    const spreads = await Promise.all([spread(stream, 'over the stream', 1000), spread(udp, 'with UDP', 26)])
    const [late, offsetMs] = await Promise.all([
      newcomer(stream),
      chronyOffsetMs(port, udp.stage.path()).catch(
        (error: Error) => void remarks.push(`chronyd was not measured: ${error.message}`),
      ),
    ])
    const figures = [...spreads.flat(), ...late]
    if (offsetMs !== undefined)
      figures.push({
        name: 'error of `chronyd -Q` reading our SNTP',
        value: Math.abs(offsetMs),
        unit: 'ms',
        target: '≤ 1',
      })
    return { figures, remarks }
  } finally {
    await Promise.all([stream.close(), udp.close()])
  }
}

/** Runs one process for each operator, without a signal. @param first - further settings of the first node */
async function start(mesh: Operators, env: NodeJS.ProcessEnv, first: NodeJS.ProcessEnv = {}): Promise<void> {
  await Promise.all(
    NAMES.map((name, at) => mesh.runApart(name, { KAIROS_SIGNAL_SOURCE: 'none', ...env, ...(at === 0 ? first : {}) })),
  )
  for (const name of NAMES)
    await eventually(`${name} is in step`, async () => (await timeOf(mesh, name))?.state === 'in step')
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

/** The newcomer counts as in step when it says so, and its true error is small. Its stated bound is a figure of its own. */
async function newcomer(mesh: Operators): Promise<Figure[]> {
  await mesh.join('late', NAMES[0]!, 'light')
  const started = performance.now()
  await mesh.runApart('late', { KAIROS_SIGNAL_SOURCE: 'none', ...clockOff(500 / 60_000) })
  const { boundMs } = await eventually('the newcomer is in step', async () => {
    const [time, leader] = await Promise.all([timeOf(mesh, 'late'), timeOf(mesh, NAMES[0]!)])
    if (time?.state !== 'in step' || leader === undefined) return false
    // Mesh time may itself be milliseconds away from the machine's clock, so the error is the distance to a validator.
    return Math.abs(time.hostAheadMs - 500 - leader.hostAheadMs) < 2 && time.boundMs! < 100 && time
  })
  return [
    {
      name: 'a node whose clock is 500 ms off is in step, within 2 ms, after',
      value: (performance.now() - started) / 1000,
      unit: 's',
      target: '≤ 10',
    },
    { name: 'stated bound of that node at that moment', value: boundMs!, unit: 'ms' },
  ]
}
