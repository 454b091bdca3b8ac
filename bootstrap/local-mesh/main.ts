import { join, resolve } from 'node:path'
import { Command, InvalidArgumentError, Option } from 'commander'
import { EXIT } from '../../node/base/host/error-kinds.ts'
import { parseDuration } from '../../node/base/config/units.ts'
import { exitCodeOf } from '../../node/base/host/errors.ts'
import { anySignal } from '../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../protocols/shared/errors.ts'
import { bundle } from '../build/bundle.js'
import { buildPage } from '../build/page.js'
import { raiseAlert } from './alert.ts'
import { documentOf } from './document.ts'
import { keepExampleFolder } from './example-folder.ts'
import { deployExampleFunction } from './example-function.ts'
import { runExampleJob } from './example-job.ts'
import { publishExample } from './example-site.ts'
import { chooseSource } from './grid-source.ts'
import { runGrid } from './grid.ts'
import { LocalMesh } from './mesh.ts'
import { startOscillators } from './oscillator.ts'
import { DAYS_PER_SECOND, NODES } from './plan.ts'
import { choosePorts } from './ports.ts'
import { makeRoot, place, removeOld } from './prepare.ts'
import { showProgress } from './progress.ts'
import { say } from './say.ts'
import { Story } from './story.ts'
import { table } from './view.ts'
import { tellInLog, watch } from './watch.ts'
import { keepWeather } from './weather.ts'

/** npm runs a script in the package's root, wherever the user typed the command. */
const TYPED_IN = (process.env['npm_lifecycle_event'] === 'start' && process.env['INIT_CWD']) || '.'
const FIRST_P2P_PORT = 18_789
const FIRST_API_PORT = 3333
const GATEWAY_PORT = 8080
/** A terminal and npm both pass on the same Ctrl-C. */
const SAME_SIGNAL_MS = 500

interface Options {
  grid?: true | string
  column?: string
  timeColumn?: string
  once: boolean
  json: boolean
  fresh: boolean
  path: string
  speed: number
  for?: number
  timeout: number
}

const program = new Command('npm start --')
  .description('Run a local mesh of nine nodes and four operators on a real recording.')
  .addOption(
    new Option(
      '--grid [file]',
      'instead, replay a table of times and grid frequencies (such as CSV) at four operators, and prove its event; without a file, replay a model of Britain’s outage of 2019; --once ends after the greatest deviation',
    ).conflicts('speed'),
  )
  .option('--column <name>', 'with --grid FILE, the column of the frequencies, if several could be')
  .option('--time-column <name>', 'with --grid FILE, the column of the times, if it is not found')
  .option('--once', 'start the mesh, wait until it is ready, print its state and stop', false)
  .option('--json', 'with --once or --grid, print one JSON document', false)
  .option('--fresh', 'remove the directories of an earlier run first', false)
  .option('--path <dir>', 'the directory that holds the nine nodes', join('.kairos', 'local-mesh'))
  .option('--speed <days>', 'playback speed, in days of the recording per second', positive, DAYS_PER_SECOND)
  .option('--for <duration>', 'stop after this long (90s, 5m)', seconds)
  .option('--timeout <duration>', 'give up if the mesh is not ready after this long (90s, 5m)', seconds, 300)

/** A number alone is seconds. */
function seconds(text: string): number {
  return parseDuration(text) ?? positive(text)
}

function positive(text: string): number {
  const value = Number(text)
  if (!(value > 0) || value > 1e6) throw new InvalidArgumentError('a positive number is needed')
  return value
}

/** @returns the exit code: 0, 5 with the reasons when the mesh was not ready in time, 130 when stopped before it was */
async function run(options: Options, stop: AbortController): Promise<number> {
  const root = resolve(options.path)
  const firstPorts = [FIRST_P2P_PORT, FIRST_API_PORT]
  const file = typeof options.grid === 'string' ? resolve(TYPED_IN, options.grid) : undefined
  if (file === undefined && (options.column ?? options.timeColumn) !== undefined)
    program.error('error: --column and --time-column need --grid FILE')
  if (options.grid !== undefined) {
    const source = await chooseSource(file, options)
    return runGrid({ ...options, source, root: join(root, 'grid'), firstPorts }, stop.signal)
  }
  const wanted = firstPorts.flatMap((first) => NODES.map((_, i) => first + i))
  const nodes = place(root, await choosePorts([...wanted, GATEWAY_PORT]))
  await makeRoot(root, nodes)
  if (options.fresh) await removeOld(root, nodes)
  // The bundle is stale only after the sources were edited. Rebuilding pays off, because it halves nine start times.
  await bundle()
  await buildPage()
  const started = performance.now()
  const deadline = AbortSignal.timeout(options.timeout * 1000)
  const signal = anySignal([stop.signal, deadline])
  const mesh = new LocalMesh(nodes, { root, daysPerSecond: options.speed, signal })
  let isReady = false
  try {
    await mesh.start(say)
    await mesh.ready().finally(showProgress(mesh))
    isReady = true
    const readyMs = Math.round(performance.now() - started)
    if (options.once) await print(mesh, readyMs, options.json)
    else {
      say(`ready after ${(readyMs / 1000).toFixed(1)} s`)
      const over = new AbortController()
      const either = anySignal([stop.signal, over.signal])
      const story = new Story(nodes[0]!, either, (sight) => tellInLog(sight, nodes[0]!))
      const witnessed = story.witness()
      const pinned = story.pin(nodes[1]!).then(() => publishExample(nodes[0]!, root, either))
      const alerted = raiseAlert(nodes[0]!, (text) => (mesh.alertNews = text), either)
      const submitted = pinned
        .then(() => runExampleJob(nodes[0]!, either))
        .then(() => deployExampleFunction(nodes[0]!, either))
      const kept = pinned.then(() => keepExampleFolder(nodes[0]!, nodes[1]!, root, either))
      const recorded = pinned.then(() => keepWeather({ temperature: nodes[2]!, pressure: nodes[3]! }, either))
      const pulsing = startOscillators(nodes, either)
      await watch(mesh, story, options.for, stop.signal)
      over.abort()
      await Promise.all([witnessed, submitted, alerted, kept, recorded, pulsing])
    }
    return 0
  } catch (error) {
    if (stop.signal.aborted) return EXIT.interrupted
    if (isReady || !deadline.aborted) throw error
    say(`not ready after ${options.timeout} s: ${mesh.unready().join('; ')}`)
    say('  on a slow or busy machine, allow more time with npm start -- --timeout SECONDS; --fresh starts over')
    return EXIT.unhealthy
  } finally {
    await mesh.stop()
  }
}

/** What `--once` prints: a table, or with `--json` one document. */
async function print(mesh: LocalMesh, readyMs: number, json: boolean): Promise<void> {
  await (json ? mesh.askShared() : mesh.refresh())
  const text = json
    ? JSON.stringify(documentOf(mesh, readyMs))
    : `${table(mesh)}\nready after ${(readyMs / 1000).toFixed(1)} s`
  process.stdout.write(`${text}\n`)
}

/** The first signal stops all nodes; a second one ends this process at once, and they follow when they see it gone. */
function stopRequest(): AbortController {
  const stop = new AbortController()
  let first: number | undefined
  const onSignal = (): void => {
    const now = performance.now()
    if (first !== undefined && now - first > SAME_SIGNAL_MS) process.exit(EXIT.interrupted)
    first ??= now
    stop.abort()
  }
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, onSignal)
  return stop
}

program.exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? EXIT.ok : EXIT.usage))
const options = program.parse().opts<Options>()
const stop = stopRequest()
try {
  process.exitCode = await run(options, stop)
} catch (error) {
  const hint = error instanceof CodedError && error.hint !== undefined ? `\n  ${error.hint}` : ''
  say(`${messageOf(error)}${hint}`)
  process.exitCode = exitCodeOf(codeOf(error))
}
