import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { cleanEnv, ROOT } from '../helpers/kairos.ts'
import type { Stage } from '../helpers/processes.ts'
import { baselineIn } from './baseline.ts'
import { heldAgainst, inTurns, quantile, type Figure, type Report } from './figure.ts'
import { residentMb } from './resident.ts'

const RELEASE = '0d9f658'
const ALLOWED_RATIO = 1.05
const STARTS = 21
const IDLE_MS = 20_000

/** Compares the start time and the idle memory of a lone full node with those of the last release. */
export async function againstRelease(stage: Stage): Promise<Report> {
  const sources = await baselineIn(stage.path('sources'), RELEASE)
  if (sources === undefined) return { figures: [], remarks: [`The history lacks the release ${RELEASE}.`] }
  execFileSync(process.execPath, ['-e', "import('./bootstrap/build/bundle.js').then(({ bundle }) => bundle())"], {
    cwd: sources,
  })
  const now = await loneNode(stage, 'now', ROOT)
  const before = await loneNode(stage, 'before', sources)
  const starts = await inTurns(STARTS, { now: now.startMs, before: before.startMs })
  const [nowMb, beforeMb] = await Promise.all([now.idleMb(), before.idleMb()])
  return {
    figures: [
      ...pair('start of a lone node', 'ms', quantile(starts.now, 0.5), quantile(starts.before, 0.5)),
      ...pair('RSS of a lone node after 20 s', 'MB', nowMb, beforeMb),
    ],
    remarks: [
      `The lone nodes start ${STARTS} times in turn, each from the bundle of a checkout. The times are medians.`,
    ],
  }
}

function pair(name: string, unit: string, now: number, before: number): Figure[] {
  const baseline = { name: `${name}, at commit ${RELEASE}`, value: before, unit }
  return [heldAgainst({ name, value: now, unit }, baseline, '≤', ALLOWED_RATIO), baseline]
}

async function loneNode(stage: Stage, name: string, sources: string) {
  const bin = join(sources, 'node/bin.js')
  const init = [bin, '--path', stage.path(name), 'init', '--name', name, '--profile', 'test']
  execFileSync(process.execPath, init, { env: cleanEnv(), stdio: 'pipe' })
  async function whileRunning(measure: (pid: number, startMs: number) => Promise<number>): Promise<number> {
    const begun = performance.now()
    const node = await stage.runApart(name, [], { bin })
    return measure(node.child.pid, performance.now() - begun).finally(() => node.stop())
  }
  const startMs = () => whileRunning(async (_pid, ms) => ms)
  // The first start fills the cache of compiled code.
  await startMs()
  return { startMs, idleMb: () => whileRunning((pid) => delay(IDLE_MS).then(() => residentMb(pid))) }
}
