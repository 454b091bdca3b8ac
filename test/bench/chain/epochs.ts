import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { availableParallelism, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { NODES } from '../../../bootstrap/local-mesh/plan.ts'
import type { EpochDocument } from '../../../node/app/start/operations.ts'
import { cleanEnv, ROOT } from '../../helpers/kairos.ts'
import { document, eventually, pidOf } from '../../helpers/processes.ts'
import { type Figure, type Report } from '../figure.ts'

/** `BENCH_EPOCHS` sets how many epochs are watched under load. It takes 100 to tell 99 % from 100 %. */
const EPOCHS = Number(process.env['BENCH_EPOCHS'] ?? 100)
const SETTLE_MS = 3000
const SETTLED_MS = 80_000
const CPU_MS = 8000
/** Shorter windows of one settled mesh differ by a quarter. */
const SETTLED_CPU_MS = 80_000
const READY_MS = 280_000
const SITES = NODES.filter(({ sensor }) => sensor !== null).length
/** The unit of the CPU times in /proc. */
const TICK_MS = 10

/** Measures the CPU time of the local mesh, and how many of its epochs hold every report while all cores are busy. */
export async function benchEpochs(): Promise<Report> {
  const folder = await mkdtemp(join(tmpdir(), 'kairos-epochs-'))
  try {
    const figures = await withMesh(folder, async (mesh) => [await cpuOf(mesh), await completeUnderLoad(mesh)])
    return { figures, remarks: [] }
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Measures the local mesh two minutes after its start. */
export async function settledMeshFigures(): Promise<Figure[]> {
  const folder = await mkdtemp(join(tmpdir(), 'kairos-epochs-'))
  const settled = async (mesh: string): Promise<Figure> => {
    await delay(SETTLED_MS)
    return { ...(await cpuOf(mesh, SETTLED_CPU_MS)), name: 'local mesh: CPU two minutes after its start' }
  }
  try {
    return [await withMesh(folder, settled)]
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

async function withMesh<T>(folder: string, measure: (mesh: string) => Promise<T>): Promise<T> {
  const mesh = join(folder, 'mesh')
  const command = [join(ROOT, 'bootstrap/local-mesh/main.ts'), '--path', mesh, '--timeout', String(READY_MS / 1000)]
  const launcher = spawn(process.execPath, command, {
    cwd: ROOT,
    env: cleanEnv(),
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const ended = once(launcher, 'exit')
  let said = ''
  const ready = new Promise<void>((resolve, reject) => {
    launcher.stderr.on('data', (chunk) => (said += String(chunk)).includes('ready after') && resolve())
    void ended.then(() => reject(new Error(`the local mesh ended: ${said}`)))
  })
  try {
    await ready
    await delay(SETTLE_MS)
    return await measure(mesh)
  } finally {
    launcher.kill('SIGINT')
    await ended
  }
}

async function cpuOf(mesh: string, windowMs = CPU_MS): Promise<Figure> {
  const usedMs = async (): Promise<number> => {
    let ticks = 0
    for (const { name } of NODES) {
      const stat = await readFile(`/proc/${await pidOf(join(mesh, name))}/stat`, 'latin1')
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
      ticks += Number(fields[11]) + Number(fields[12])
    }
    return ticks * TICK_MS
  }
  const first = await usedMs()
  await delay(windowMs)
  return {
    name: 'local mesh: CPU in steady state',
    value: (100 * ((await usedMs()) - first)) / windowMs,
    unit: '% of a core',
  }
}

async function completeUnderLoad(mesh: string): Promise<Figure> {
  const epochAt = (height: number | 'latest') =>
    eventually(`epoch ${height}`, () => document<EpochDocument>(join(mesh, 'alpha-1'), `epochs/show?height=${height}`))
  // Each loop also ends by itself, in case this process is killed.
  const loop = `for (const end = Date.now() + ${EPOCHS * 5000}; Date.now() < end; );`
  const busy = Array.from({ length: availableParallelism() }, () => spawn(process.execPath, ['-e', loop]))
  try {
    // An epoch carries the reports of the one before it, so the next one may still be from before the load.
    const first = (await epochAt('latest')).height + 2
    let complete = 0
    for (let height = first; height < first + EPOCHS; height++)
      if ((await epochAt(height)).reports === SITES) complete++
    const name = 'local mesh with all cores busy: epochs that hold all seven reports'
    return { name, value: (100 * complete) / EPOCHS, unit: '%', target: '≥ 99', beside: { epochs: EPOCHS } }
  } finally {
    for (const child of busy) child.kill('SIGKILL')
  }
}
