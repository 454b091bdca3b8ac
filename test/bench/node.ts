import { setTimeout as delay } from 'node:timers/promises'
import { startKairos } from '../helpers/kairos.ts'
import { Stage } from '../helpers/processes.ts'
import { quantile, type Figure, type Report } from './figure.ts'
import { againstRelease } from './node-released.ts'
import { residentMb } from './resident.ts'

const STARTS = 5
const QUESTIONS = 20
const IDLE_MS = 20_000
const READING_MS = 200

/** One node as a person runs it: `node node/bin.js run`, a full one in a mesh of one, a light one beside it. */
export async function benchNode(): Promise<Report> {
  const stage = await Stage.open()
  try {
    const first = await startTimes(stage, 1, { NODE_COMPILE_CACHE: stage.path('compiled') })
    const later = await startTimes(stage, STARTS)
    const full = await stage.runApart('full')
    const light = await joined(stage, 'light', 'test')
    await delay(IDLE_MS)
    const [fullMb, lightMb] = await Promise.all([residentMb(full.child.pid), residentMb(light.child.pid)])
    const answers = await statusTimes(stage)
    await light.stop()
    const small = await smallNode(stage)
    await full.stop()
    const released = await againstRelease(stage)
    const figures = [
      { name: 'process start to ready, median', value: quantile(later, 0.5), unit: 'ms', target: '≤ 2000' },
      { name: 'process start to ready, worst', value: Math.max(...later), unit: 'ms' },
      { name: 'process start to ready, nothing compiled yet', value: first[0]!, unit: 'ms' },
      {
        name: '`kairos status`, the whole process, median',
        value: quantile(answers, 0.5),
        unit: 'ms',
        target: '≤ 150',
      },
      { name: '`kairos status`, the whole process, worst', value: Math.max(...answers), unit: 'ms' },
      { name: 'idle full node, RSS 20 s after its start', value: fullMb, unit: 'MB', target: '≤ 100' },
      { name: 'idle light node, RSS 20 s after its start', value: lightMb, unit: 'MB', target: '≤ 130' },
      ...small,
      ...released.figures,
    ]
    return { figures, remarks: released.remarks }
  } finally {
    await stage.close()
  }
}

async function startTimes(stage: Stage, count: number, env: NodeJS.ProcessEnv = {}): Promise<number[]> {
  if (count === 1) await stage.did('full', ['init', '--name', 'full', '--profile', 'test'])
  const times: number[] = []
  for (let i = 0; i < count; i++) {
    const begun = performance.now()
    const node = await stage.runApart('full', [], { env })
    times.push(performance.now() - begun)
    await node.stop()
  }
  return times
}

async function statusTimes(stage: Stage): Promise<number[]> {
  const times: number[] = []
  for (let i = 0; i < QUESTIONS; i++) {
    const begun = performance.now()
    await stage.watch(startKairos(['--path', stage.path('full'), 'status'])).end
    times.push(performance.now() - begun)
  }
  return times
}

/** A light node that the running full one has invited. */
async function joined(stage: Stage, name: string, profile: string): ReturnType<Stage['runApart']> {
  await stage.did(name, ['init', '--name', name, '--role', 'light', '--profile', profile])
  const ticket = await stage.did('full', ['invite', '--role', 'light', '-q'])
  await stage.did(name, ['join', ticket.trim()])
  return stage.runApart(name)
}

/** A light node in the small profile takes five readings a second. */
async function smallNode(stage: Stage): Promise<Figure[]> {
  const node = await joined(stage, 'small', 'test,small')
  const { url, token } = await stage.json<{ url: string; token: string }>('small', [
    'signal',
    'add',
    'heat',
    '--push',
    '--level',
  ])
  for (let reading = 0; reading < IDLE_MS / READING_MS; reading++) {
    const body = `room value=${20 + Math.sin(reading)}`
    const { ok } = await fetch(url, { method: 'POST', headers: { authorization: `Token ${token}` }, body })
    if (!ok) throw new Error('the small node refused a reading')
    await delay(READING_MS)
  }
  const [all, own] = await Promise.all([residentMb(node.child.pid), residentMb(node.child.pid, 'RssAnon')])
  await node.stop()
  return [
    { name: 'light node with one signal in the small profile, RSS', value: all, unit: 'MB', target: '≤ 100' },
    { name: 'of that, memory that is not mapped from files', value: own, unit: 'MB' },
  ]
}
