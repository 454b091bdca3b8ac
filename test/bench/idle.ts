import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { canCutPower } from '../helpers/cell/cell-power.ts'
import { BIN, cleanEnv } from '../helpers/kairos.ts'
import { LONGEST_START_MS, pidOf, Stage } from '../helpers/processes.ts'
import { settledMeshFigures } from './chain/epochs.ts'
import type { Figure, Report } from './figure.ts'

const DAY_MS = 86_400_000
/** The default spans one idle epoch of a new mesh. */
const WINDOW_MS = Number(process.env['BENCH_IDLE_S'] ?? 300) * 1000
/** The node founds its cell, and V8 compiles and shrinks its heap, before the window opens. */
const SETTLE_MS = Math.min(60_000, WINDOW_MS)
/** Linux counts CPU time in hundredths of a second. */
const TICK_MS = 10

interface Counts {
  cpuMs: number
  writtenBytes: number
  /** The folder of each file that was synced, in order. */
  syncs: string[]
}

export async function benchIdle(): Promise<Report> {
  const [{ figures, remarks }, mesh] = await Promise.all([loneNode(), settledMeshFigures()])
  return { figures: [...figures, ...mesh], remarks }
}

/** A lone node without a signal, in a new mesh. The counts of one window are scaled to a day. */
async function loneNode(): Promise<Report> {
  if (!canCutPower()) throw new Error('this benchmark counts syncs with strace: install it, and allow it to trace')
  const stage = await Stage.open()
  try {
    await stage.did('lone', ['init', '--name', 'lone', '--profile', 'test'])
    const { pid, end } = await runTraced(stage)
    try {
      await delay(SETTLE_MS)
      const before = await countsOf(stage, pid)
      await delay(WINDOW_MS)
      const figures = figuresOf(before, await countsOf(stage, pid))
      return {
        figures,
        remarks: [
          `A lone full node without a signal was watched under strace for ${WINDOW_MS / 1000} s, while the local mesh ran beside it. Work that recurs less often may be missed; \`BENCH_IDLE_S\` sets a longer time.`,
        ],
      }
    } finally {
      process.kill(pid, 'SIGTERM')
      await end
    }
  } finally {
    await stage.close()
  }
}

/** With a seccomp filter, strace stops the node only at the calls that it counts. */
async function runTraced(stage: Stage): Promise<{ pid: number; end: Promise<unknown> }> {
  const options = ['-fyqq', '--seccomp-bpf', '-e', 'trace=fsync,fdatasync', '-o', stage.path('syncs')]
  const node = [process.execPath, BIN, '--path', stage.path('lone'), 'run']
  const child = spawn('strace', [...options, ...node], { env: cleanEnv() })
  const running = stage.watch(child)
  let said = ''
  child.stderr.on('data', (chunk) => (said += String(chunk)))
  await running.until('the node is ready', () => said.includes('ready: '), LONGEST_START_MS)
  return { pid: (await pidOf(stage.path('lone')))!, end: running.end }
}

async function countsOf(stage: Stage, pid: number): Promise<Counts> {
  const stat = await readFile(`/proc/${pid}/stat`, 'latin1')
  const io = await readFile(`/proc/${pid}/io`, 'latin1')
  const trace = await readFile(stage.path('syncs'), 'utf8')
  const [user, system] = stat.split(') ')[1]!.split(' ').slice(11, 13)
  return {
    cpuMs: (Number(user) + Number(system)) * TICK_MS,
    writtenBytes: Number(/^write_bytes: (\d+)$/m.exec(io)![1]),
    syncs: [...trace.matchAll(/sync\(\d+<([^>]+)>/g)].map(([, file]) => basename(dirname(file!))),
  }
}

function figuresOf(before: Counts, after: Counts): Figure[] {
  const scale = DAY_MS / WINDOW_MS
  const syncs = after.syncs.slice(before.syncs.length)
  const writtenMb = (after.writtenBytes - before.writtenBytes) / 1e6
  return [
    { name: 'written in a day', value: writtenMb * scale, unit: 'MB', target: '≤ 20' },
    { name: 'syncs in a day', value: syncs.length * scale, unit: 'syncs', target: '≤ 3000' },
    { name: 'CPU time in a day', value: ((after.cpuMs - before.cpuMs) / 60_000) * scale, unit: 'min', target: '≤ 4' },
    ...[...Map.groupBy(syncs, (folder) => folder)].map(([folder, { length }]) => ({
      name: `syncs in a day, in the folder ${folder}`,
      value: length * scale,
      unit: 'syncs',
      isDetail: true,
    })),
  ]
}
