import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { gaussian, mulberry32 } from '../../node/sensing/inputs/ingest/index.ts'
import { eventually, Stage } from '../helpers/processes.ts'
import { Receiver } from '../helpers/servers/receiver.ts'
import { alertsOnNoise, virtualSeries } from '../helpers/network/watched-noise.ts'
import type { Figure, Report } from './figure.ts'
import { m4Figures, nabFigure } from './watch-data.ts'

const SERIES = 256
const DAYS = 30
const RATE_HZ = 50
/** The time constant of a comparison is 20 slots of one second. */
const WINDOW_S = 20

/** `BENCH_SERIES` names a folder with the data of NAB and M4 (docs/extras/forecasts.md, "Measuring"). */
export async function benchWatch(): Promise<Report> {
  const folder = process.env['BENCH_SERIES']
  const figures = [...(await manySeries()), ...noise(), await outOfStep()]
  const remarks = ['The cost of 256 series is that of their means and detectors, with one slot a second for each.']
  if (folder === undefined) return { figures, remarks: [...remarks, 'NAB and M4 were not measured: set BENCH_SERIES.'] }
  return { figures: [nabFigure(folder), ...m4Figures(folder), ...figures], remarks }
}

function noise(): Figure[] {
  const most = (prefix: string): number =>
    Math.max(
      ...alertsOnNoise(
        Array.from({ length: 20 }, (_, at) => `${prefix}s${at}x`),
        DAYS,
        1,
      ),
    )
  const name = `alerts in ${DAYS} virtual days of noise, the most of 20`
  return [
    { name: `${name} signals`, value: most('signal/'), unit: 'alerts', target: `≤ ${DAYS}` },
    { name: `${name} metrics`, value: most(''), unit: 'alerts', target: `≤ ${Math.ceil(DAYS / 7)}` },
  ]
}

async function manySeries(): Promise<Figure[]> {
  setFlagsFromString('--expose-gc')
  const heapBytes = (): number => (runInNewContext('gc')(), process.memoryUsage().heapUsed)
  const before = heapBytes()
  const { series, clock, step } = virtualSeries()
  const random = mulberry32(1)
  const names = Array.from({ length: SERIES }, (_, at) => `signal/s${at}`)
  for (let at = 0; at < 1000; at++) step(Object.fromEntries(names.map((name) => [name, gaussian(random)])))
  await series.save()
  const [started, seconds] = [process.cpuUsage(), 3600]
  for (let second = 0; second < seconds; second++, clock.nowMs += 1000) {
    for (const name of names) series.add(name, clock.nowMs, gaussian(random))
    if (second % 2 === 1) continue
    series.look()
    await series.save()
  }
  const { user, system } = process.cpuUsage(started)
  const megabytes = (heapBytes() - before) / 1e6
  const name = `${series.rows().length} watched series`
  return [
    { name: `${name}, CPU`, value: (user + system) / 1e4 / seconds, unit: '% of a core', target: '≤ 1' },
    { name: `${name}, memory`, value: megabytes, unit: 'MB', target: '≤ 20' },
  ]
}

/** Two real nodes measure one rhythm. The time runs from the first reading that drifts to the webhook's request. */
async function outOfStep(): Promise<Figure> {
  const [stage, receiver] = await Promise.all([Stage.open(), Receiver.open()])
  const json = (node: string, line: string) => stage.json(node, line.split(' '))
  try {
    await json('one', 'init --name one --profile test')
    await stage.run('one')
    const ticket = (await stage.did('one', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim()
    await json('two', `join ${ticket} --name two --profile test`)
    await stage.run('two')
    await json('one', `channel add ops --webhook ${receiver.url}`)
    await json('one', 'alerts to ops')
    const sites = await Promise.all(
      ['one', 'two'].map((node) => json(node, 'signal add wave --push --rhythm 2Hz --times utc')),
    )
    let next = Math.floor((Date.now() / 1000 - 10) * RATE_HZ)
    async function feed(brokenS = Infinity): Promise<void> {
      const times = Array.from({ length: Math.floor((Date.now() / 1000) * RATE_HZ) - next }, () => next++ / RATE_HZ)
      for (const [at, { url, token }] of sites.entries()) {
        const line = (time: number): string =>
          `w v=${Math.cos(4 * Math.PI * (time % 1) + at * Math.max(0, time - brokenS))} ${Math.round(1000 * time)}000000`
        await fetch(url, {
          method: 'POST',
          body: times.map(line).join('\n'),
          headers: { authorization: `Token ${token}` },
        })
      }
    }
    await eventually('the sites lock', async () => {
      await feed()
      return (await json('one', 'signal wave')).sites[1]?.locked
    })
    await json('one', 'alerts')
    const brokenS = Date.now() / 1000
    await eventually('the alert arrives', async () => {
      await feed(brokenS)
      return receiver.requests.some(({ body }) => body.includes('out-of-step/wave'))
    })
    return {
      name: 'sites that fall out of step, until it is told',
      value: Date.now() / 1000 - brokenS,
      unit: 's',
      target: `≤ ${WINDOW_S + 5}`,
    }
  } finally {
    await stage.close()
    receiver.close()
  }
}
