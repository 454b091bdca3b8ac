import { spawn, spawnSync, type SpawnSyncReturns } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { fail, must, ROOT, say } from './tools.ts'

const REQUIRED_MAJOR = 26
const READY_MS = 60_000

/** An epoch that the node exported, and the mesh that it is of. */
export interface Exported {
  readonly file: string
  readonly meshId: string
}

/** Runs the installed command as a person does. */
export async function checkCommand(app: string): Promise<Exported> {
  checkRefusal(app)
  const node = process.execPath
  const kairos = (...args: string[]): SpawnSyncReturns<string> =>
    spawnSync(node, kairosArgs(app, args), { encoding: 'utf8', timeout: READY_MS })
  const version = JSON.parse(must(kairos('version', '--json')).stdout) as { node: string }
  say(`kairos version: Node ${version.node}`)
  must(kairos('init', '--name', 'packed', '--profile', 'test'))
  const { stop, output } = await start(node, kairosArgs(app, ['run']))
  try {
    const { meshId } = JSON.parse(must(kairos('id', '--json')).stdout) as { meshId: string }
    const file = join(app, 'epoch')
    await until(() => kairos('epoch', 'export', 'latest', '-o', file))
    must(kairos('stop'))
    const code = await stop()
    if (code !== 0) fail(`kairos run ended with ${code}`)
    say(`kairos init, run, id, epoch export (${readFileSync(file).length} bytes) and stop`)
    return { file, meshId }
  } catch (error) {
    await stop('SIGTERM')
    throw new Error(`kairos run said:\n${output()}`, { cause: error })
  }
}

/** Runs every verb of the installed program against a running node. */
export function checkVerbs(app: string): void {
  const env = { ...process.env, TEST_BIN: kairosArgs(app, [])[0] }
  const tests = ['test/unit/base/cli/verb-cases.test.ts', 'test/integration/app/verbs.test.ts']
  must(spawnSync(process.execPath, ['node_modules/mocha/bin/mocha.js', ...tests], { cwd: ROOT, env, encoding: 'utf8' }))
  say('every verb, in text and with --json')
}

/** @returns once the node says that it is ready */
async function start(node: string, args: string[]) {
  const child = spawn(node, args, { stdio: ['ignore', 'ignore', 'pipe'] })
  const ended = once(child, 'exit') as Promise<[number | null]>
  const ready = Promise.withResolvers<void>()
  const late = setTimeout(() => ready.reject(new Error('not ready in time')), READY_MS)
  let stderr = ''
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    stderr += chunk
    if (stderr.includes('ready: ')) ready.resolve()
  })
  void ended.then(([code]) => ready.reject(new Error(`ended with ${code}`)))
  const stop = async (signal?: NodeJS.Signals): Promise<number | null> => {
    if (signal !== undefined) child.kill(signal)
    return (await ended)[0]
  }
  try {
    await ready.promise
  } catch (error) {
    await stop('SIGTERM')
    fail(`kairos run: ${String(error)}\n${stderr}`)
  } finally {
    clearTimeout(late)
  }
  return { stop, output: () => stderr }
}

/** The first epoch takes a moment. */
async function until(attempt: () => SpawnSyncReturns<string>): Promise<void> {
  const deadline = Date.now() + READY_MS
  let done = attempt()
  while (done.status !== 0 && Date.now() < deadline) done = attempt()
  must(done)
}

/** Runs the command under the first Node of the path that is too old for it. */
function checkRefusal(app: string): void {
  const places = (process.env['PATH'] ?? '').split(delimiter).filter((place) => !place.includes('node_modules'))
  const candidates = places.map((place) => join(place, 'node')).filter((path) => existsSync(path))
  const old = candidates.find((path) => {
    const [major = 0] = spawnSync(path, ['--version'], { encoding: 'utf8' }).stdout.slice(1).split('.').map(Number)
    return major < REQUIRED_MAJOR
  })
  if (old === undefined) return say(`NOT CHECKED: the path has no Node before ${REQUIRED_MAJOR}, which must be refused`)
  const { status, stderr } = spawnSync(old, kairosArgs(app, ['init']), { encoding: 'utf8' })
  const isRefused = status !== 0 && stderr.includes(`Node ${REQUIRED_MAJOR}`) && !stderr.trim().includes('\n')
  if (!isRefused || existsSync(join(app, 'home'))) fail(`${old} was not refused with one sentence: ${stderr}`)
  say('an older Node is told what to install')
}

function kairosArgs(app: string, args: string[]): string[] {
  return [join(app, 'node_modules/kairos-mesh/node/bin.js'), '--path', join(app, 'home'), ...args]
}
