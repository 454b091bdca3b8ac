import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, globSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { cleanEnv, ROOT } from '../helpers/kairos.ts'
import type { Stage } from '../helpers/processes.ts'
import { LAST_RELEASE } from '../helpers/releases.ts'
import { baselineIn } from './baseline.ts'
import { inTurns, median, type Figure, type Report } from './figure.ts'
import { readCpuMs } from './cpu-time.ts'
import { residentMb } from './resident.ts'

const RELEASE = { commit: LAST_RELEASE, version: '0.9.0' }
const STARTS = { program: 15, library: 7 }
/** A calm node shrinks its heap after 20 s. */
const IDLE_MS = 35_000

/** This application embeds a node, and takes the arguments of `kairos --path PATH run`. */
const APPLICATION = `import { createLog, loadConfig, resolvePaths, startNode } from 'kairos-mesh'
const paths = resolvePaths({ path: process.argv[3] })
const { config } = await loadConfig({ path: paths.config })
const node = await startNode({ paths, config, log: createLog({ ...config.logging, write() {} }) })
process.once('SIGTERM', () => node.stop())
console.error('ready: embedded')`

/** Compares a lone full node with one of the last release, as a program and through the library. */
export async function againstRelease(stage: Stage): Promise<Report> {
  const sources = await baselineIn(stage.path('sources'), RELEASE.commit)
  if (sources === undefined) return { figures: [], remarks: [`The history lacks the release ${RELEASE.commit}.`] }
  for (const cwd of [ROOT, sources]) execFileSync(process.execPath, ['bootstrap/build/package.js'], { cwd })
  return compareBuilds(stage, ROOT, sources)
}

export async function compareBuilds(stage: Stage, current: string, released: string): Promise<Report> {
  const figures: Figure[] = []
  for (const [form, rounds] of Object.entries(STARTS)) {
    const now = await prepareNode(stage, `${form}-now`, current, form)
    const before = await prepareNode(stage, `${form}-before`, released, form)
    const starts = await inTurns(rounds, { now: now.start, before: before.start })
    const medians = (key: 'ms' | 'cpuMs') => [starts.now, starts.before].map((side) => median(side, (one) => one[key]))
    figures.push(
      ...compare(`start time of the ${form}`, 'ms', medians('ms')),
      ...compare(`CPU time of a start of the ${form}`, 'ms', medians('cpuMs')),
      ...compare(`idle private memory of the ${form}`, 'MB', await Promise.all([now.idleMb(), before.idleMb()])),
    )
    if (form !== 'program') continue
    const typos = await inTurns(rounds, { now: now.mistype, before: before.mistype })
    figures.push(
      ...compare('time of a mistyped command', 'ms', [median(typos.now, Number), median(typos.before, Number)]),
    )
  }
  const remark = `Lone nodes of both built packages start in turn, ${STARTS.program} times as the program and ${STARTS.library} times through the library. The times are medians, and memory is read after ${IDLE_MS / 1000} s.`
  return { figures, remarks: [remark] }
}

function compare(name: string, unit: string, [now, before]: number[]): Figure[] {
  return [
    { name: `${name} ÷ ${RELEASE.version}`, value: now / before, unit: '×', target: '≤ 1.05' },
    { name, value: now, unit },
    { name: `${name} of ${RELEASE.version}`, value: before, unit },
  ]
}

async function prepareNode(stage: Stage, name: string, build: string, form: string) {
  // Without its sources, the program starts as an installed one does.
  const installed = stage.path(`${name}-package`)
  for (const file of globSync(['package.json', 'node/*.js'], { cwd: build }))
    cpSync(join(build, file), join(installed, file))
  for (const folder of ['bootstrap', 'dist', 'node_modules']) symlinkSync(join(build, folder), join(installed, folder))
  const bins = { program: join(installed, 'node/bin.js'), library: join(installed, 'application.js') }
  writeFileSync(bins.library, APPLICATION)
  const init = [bins.program, '--path', stage.path(name), 'init', '--name', name, '--profile', 'test']
  execFileSync(process.execPath, init, { env: cleanEnv(), stdio: 'pipe' })
  const env = { NODE_COMPILE_CACHE: join(installed, 'compiled') }
  async function whileRunning<T>(measure: (pid: number, ms: number) => Promise<T>): Promise<T> {
    const begun = performance.now()
    const node = await stage.runApart(name, [], { bin: bins[form], env })
    return measure(node.child.pid, performance.now() - begun).finally(() => node.stop())
  }
  const start = () => whileRunning(async (pid, ms) => ({ ms, cpuMs: readCpuMs(pid) }))
  // The first start fills the cache of compiled code.
  await start()
  async function mistype(): Promise<number> {
    const begun = performance.now()
    spawnSync(process.execPath, [bins.program, 'verzion'], { env: cleanEnv(env) })
    return performance.now() - begun
  }
  return { start, mistype, idleMb: () => whileRunning((pid) => delay(IDLE_MS).then(() => residentMb(pid, 'RssAnon'))) }
}
