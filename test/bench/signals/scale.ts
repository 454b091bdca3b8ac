import { readFile } from 'node:fs/promises'
import { pidOf, type Stage } from '../../helpers/processes.ts'
import { callApi } from '../../helpers/sensing/kept-readings.ts'
import { readRemotely } from '../../helpers/sensing/remote-read.ts'
import { quantile, type Figure } from '../figure.ts'
import { residentMb } from '../resident.ts'
import { push, timed } from './readings.ts'

const MINUTES = 480
const LINES_A_PUSH = 5000

async function readCpuS(pid: number): Promise<number> {
  const [user, system] = (await readFile(`/proc/${pid}/stat`, 'utf8')).split(') ')[1]!.split(' ').slice(11)
  return (Number(user) + Number(system)) / 100
}

/** @returns a function that pushes one reading a minute for each series */
async function addSignal(stage: Stage, node: string): Promise<(series: number) => Promise<void>> {
  const add = 'signal add home --push --series --keep 400d'.split(' ')
  const { url, token } = await stage.json<{ url: string; token: string }>(node, add)
  const startS = Math.floor(Date.now() / 1000) - 60 * MINUTES
  return async (series) => {
    const line = (k: number): string =>
      `air,room=${node}${k % series} heat=${(20 + Math.sin(k)).toFixed(2)} ${startS + 60 * Math.floor(k / series)}000000000`
    for (let at = 0; at < series * MINUTES; at += LINES_A_PUSH) {
      const length = Math.min(LINES_A_PUSH, series * MINUTES - at)
      await push(url, Array.from({ length }, (_, k) => line(at + k)).join('\n'), token)
    }
  }
}

/** A new node takes eight hours of each series. The list of series waits until the hand-ins have caught up. */
export async function ingestAtScale(stage: Stage): Promise<Figure[]> {
  async function measure(series: number): Promise<{ cpuS: number; mb: number }> {
    const name = `s${series}`
    await stage.did(name, ['init', '--profile', 'test'])
    const node = await stage.runApart(name, [], { env: { KAIROS_READINGS_MAX_SERIES: '3000' } })
    const [fill, pid] = [await addSignal(stage, name), await pidOf(stage.path(name))]
    const before = await readCpuS(pid)
    await fill(series)
    await (await callApi(stage, name, '/api/v1/readings/home/series?to=1')).text()
    const result = { cpuS: (await readCpuS(pid)) - before, mb: await residentMb(pid, 'VmHWM') }
    await node.stop()
    return result
  }
  const [few, many] = [await measure(300), await measure(3000)]
  return [
    { name: 'CPU time of ingest with 3000 series', value: many.cpuS, unit: 's' },
    { name: 'CPU time of ingest: 3000 series ÷ 300', value: many.cpuS / few.cpuS, unit: '×', target: '≤ 11' },
    { name: 'peak memory with 3000 series', value: many.mb, unit: 'MB', target: '≤ 350' },
  ]
}

/** The panels choose rooms of the house by their tag, so the node cannot know that they need no other site. */
export async function silentSite(stage: Stage): Promise<Figure> {
  await stage.did('house', ['init', '--name', 'house', '--profile', 'test'])
  const house = await stage.runApart('house')
  const ticket = await stage.did('house', ['invite', '--role', 'light', '--allow', 'all', '-q'])
  await stage.did('shed', ['join', ticket.trim(), '--name', 'shed', '--profile', 'test'])
  const shed = await stage.runApart('shed')
  for (const node of ['house', 'shed']) await (await addSignal(stage, node))(8)
  async function refresh(): Promise<number> {
    const panel = (_: unknown, room: number) => readRemotely(stage, 'house', { __name__: 'home', room: `house${room}` })
    const times: number[] = []
    for (let round = 0; round < 9; round++) times.push(await timed(() => Promise.all(Array.from({ length: 8 }, panel))))
    return quantile(times, 0.5)
  }
  const [pid, withNoneMs] = [await pidOf(stage.path('shed')), await refresh()]
  process.kill(pid, 'SIGSTOP')
  const value = (await refresh().finally(() => process.kill(pid, 'SIGCONT'))) / withNoneMs
  await Promise.all([shed.stop(), house.stop()])
  return { name: 'eight panels with one silent site ÷ with none', value, unit: '×', target: '≤ 1.2' }
}
