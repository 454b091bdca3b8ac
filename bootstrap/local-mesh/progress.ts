import type { LocalMesh } from './mesh.ts'
import { say } from './say.ts'
import { Screen } from './screen.ts'

const LOOK_MS = 1500
/** A log gets a line at most this often. It also gets one after a long time without a change. */
const [LEAST_PAUSE_MS, LONGEST_PAUSE_MS] = [4000, 30_000]

type Stages = ReturnType<LocalMesh['stages']>

/** For a log: `3 of 9 nodes are ready; starting: light, relay; connecting: …`. */
export function progressLine(stages: Stages): string {
  const groups = Map.groupBy(stages, ({ stage }) => stage)
  const others = [...groups].filter(([stage]) => stage !== 'ready')
  return [
    `${groups.get('ready')?.length ?? 0} of ${stages.length} nodes are ready`,
    ...others.map(([stage, nodes]) => `${stage}: ${nodes.map(({ name }) => name).join(', ')}`),
  ].join('; ')
}

/** Shows how far each node is, until the returned function is called. */
export function showProgress(mesh: LocalMesh): () => void {
  const screen = process.stderr.isTTY ? new Screen(process.stderr) : undefined
  const startedMs = performance.now()
  let told = { line: '', atMs: startedMs }
  const timer = setInterval(() => {
    mesh.lookAround()
    const [stages, nowMs] = [mesh.stages(), performance.now()]
    const seconds = `${Math.round((nowMs - startedMs) / 1000)} s`
    const rows = stages.map(({ name, stage }) => `  ${name.padEnd(9)}${stage}`)
    if (screen !== undefined) return screen.draw([`after ${seconds}:`, ...rows].join('\n'))
    const line = progressLine(stages)
    if (nowMs - told.atMs < (line === told.line ? LONGEST_PAUSE_MS : LEAST_PAUSE_MS)) return
    told = { line, atMs: nowMs }
    say(`after ${seconds}, ${line}`)
  }, LOOK_MS)
  return () => {
    clearInterval(timer)
    screen?.clear()
  }
}
