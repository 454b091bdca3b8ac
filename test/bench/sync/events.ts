import { setTimeout as delay } from 'node:timers/promises'
import { STEP_S, type GridCurve } from '../../../bootstrap/recording/grid-curve.ts'
import { makeWavePhase } from '../../../bootstrap/recording/wave.ts'
import { document, eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { PushedWaves, wanderingMains } from '../../helpers/sensing/pushed-waves.ts'
import {
  calmTurns,
  FAULTS,
  makeVolts,
  measureVectorError,
  replayGrid,
  type Curve,
} from '../../helpers/sensing/replayed-grid.ts'
import { usageOf } from '../chain/scale-fed.ts'
import type { Figure } from '../figure.ts'
import { watch } from './oscillators.ts'

/** By then the windows of the mesh are full, so its comparisons cost what they will go on costing. */
const WARM_UP_MS = 85_000
const MEASURED_MS = 40_000
/** The sites warm up before an outage begins. */
const CALM_S = 60
const RATE_HZ = 1000
const BATCH = 20

/** Replays events through the code of the sites and the chain, in virtual time. */
export function replayEvents({ hz }: GridCurve): Figure[] {
  const phase = makeWavePhase(hz, STEP_S)
  const outage = replayGrid(
    [1, 2, 3, 4].map((seed) => makeVolts((t) => phase(t - CALM_S) / (2 * Math.PI), seed)),
    CALM_S + Math.round(hz.length * STEP_S),
  )
  const locked = (100 * outage.filter(({ collapsed }) => collapsed).length) / outage.length
  const nadirError = Math.abs(Math.min(...outage.map(({ event }) => event?.lowestHz ?? Infinity)) - Math.min(...hz))
  const accused = [...Object.values(FAULTS), (t: number) => calmTurns(1.00005 * t)].filter((turns) => {
    const waves = [calmTurns, calmTurns, turns].map((one, seed) => makeVolts(one, seed))
    return replayGrid(waves, 180, { settings: { times: 'host' } }).some(
      ({ dissent, split }) => dissent?.islands || split,
    )
  })
  const vectorError = (what: string, ...all: Curve[]): Figure => {
    const value = 100 * Math.max(...all.map((turns) => measureVectorError(turns, 6)))
    return { name: `vector error ${what}`, value, unit: '%', target: '≤ 1' }
  }
  return [
    { name: 'outage: time locked', value: locked, unit: '%', target: '≥ 99' },
    { name: 'outage: error of the lowest frequency', value: 1000 * nadirError, unit: 'mHz', target: '≤ 10' },
    { name: 'false islands', value: accused.length, unit: 'islands', target: '≤ 0' },
    vectorError(
      '2 Hz off',
      (t) => 48 * t,
      (t) => 52 * t,
    ),
    vectorError('on a ramp of 1 Hz/s', (t) => 47 * t + (t * t) / 2),
  ]
}

/** Runs two sites, and then disturbs them. */
export async function measureSites(): Promise<Figure[]> {
  const stage = await Stage.open()
  const [sensors, origin] = [new PushedWaves(stage, RATE_HZ), Math.floor(Date.now() / 1000)]
  const waitFor = (node: string, field: string) =>
    eventually(
      `an epoch has a ${field}`,
      async () => (await document<Record<string, unknown>>(stage.path(node), 'epochs/show'))?.[field],
      LONGEST_START_MS,
    )
  async function start(full: string, light: string): Promise<void> {
    await stage.did(full, ['init', '--name', full, '--profile', 'test'])
    await stage.runApart(full)
    const ticket = await stage.did(full, ['invite', '--role', 'light', '--allow', 'all', '-q'])
    await stage.did(light, ['join', ticket.trim(), '--name', light, '--profile', 'test'])
    await stage.runApart(light)
    await sensors.start({ [full]: wanderingMains(origin, 0), [light]: wanderingMains(origin, 120) })
    await waitFor(full, 'frequency')
  }
  const readCpuMs = async () => (await usageOf(stage.path('site'))).cpuMs
  try {
    await start('new', 'site')
    await delay(WARM_UP_MS)
    const before = await readCpuMs()
    await delay(MEASURED_MS)
    const cpuShare = (100 * ((await readCpuMs()) - before)) / MEASURED_MS
    const islandAt = Date.now() / 1000
    sensors.waves.set('site', wanderingMains(origin, 120, { islandAt }))
    await waitFor('new', 'split')
    const splitS = Date.now() / 1000 - islandAt
    await sensors.stop()
    return [
      { name: 'a split of 0.15 Hz until an epoch names it', value: splitS, unit: 's', target: '≤ 12' },
      await measureEmissary(stage, 'site'),
      { name: 'CPU time of a site', value: cpuShare, unit: '% of a core' },
    ]
  } finally {
    await sensors.stop()
    await stage.close()
  }
}

/** A sensor pushes each cycle when it ends. Its phase jumps at the second 4, its frequency at 8, and its voltage at 12. */
async function measureEmissary(stage: Stage, node: string): Promise<Figure> {
  const add = 'signal add quick --push --rhythm 50Hz --times utc'.split(' ')
  const [{ url, token }, ended] = [await stage.json<{ url: string; token: string }>(node, add), new AbortController()]
  const rows = await watch(stage, node, 'quick/watch?disturbances=true', ended.signal)
  const volts: Curve = (t) =>
    (t < 12 ? 325 : 100) * Math.cos(2 * Math.PI * (50 * t + (t < 4 ? 0 : 0.1) + 0.3 * Math.max(0, t - 8)))
  const [startMs, sentAt] = [Date.now(), new Map<number, number>()]
  for (let ms = 0; ms < 13_000; ms += BATCH) {
    await delay(Math.max(0, startMs + ms + BATCH - Date.now()))
    const lines = Array.from(
      { length: BATCH },
      (_, k) => `w v=${volts((ms + k) / 1000).toFixed(1)} ${startMs + ms + k}000000`,
    )
    sentAt.set(ms, performance.now())
    await fetch(url, { method: 'POST', headers: { authorization: `Token ${token}` }, body: lines.join('\n') })
  }
  ended.abort()
  const delays = Object.entries({ jump: 4000, frequency: 8000, voltage: 12_000 }).map(
    ([kind, ms]) => rows.find(({ disturbance }) => disturbance?.kind === kind)!.arrived - sentAt.get(ms)!,
  )
  return {
    name: 'from a disturbed sample to the Emissary’s event, slowest',
    value: Math.max(...delays),
    unit: 'ms',
    target: '≤ 250',
  }
}
