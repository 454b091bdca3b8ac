import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { StatusDocument } from '../../node/app/start/operations.ts'
import { EXIT } from '../../node/base/host/error-kinds.ts'
import type { DocumentOf } from '../../node/base/http/route.ts'
import type { listSignalEvents } from '../../node/sensing/signals/routes.ts'
import { anySignal } from '../../protocols/shared/any-signal.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { rest, sleep } from '../../protocols/shared/pause.ts'
import { bundle } from '../build/bundle.js'
import { buildPage } from '../build/page.js'
import { makeWavePhase, readBritainHz } from '../recording/britain.ts'
import { kairos, startNode } from './cli.ts'
import { documentAt, pageOf } from './client.ts'
import { stopNodes, throwIfDead, type RunningNode } from './mesh.ts'
import { choosePorts } from './ports.ts'
import { foundMesh, genesisFile, makeRoot, removeOld, writeConfig, type PlacedNode } from './prepare.ts'
import { say } from './watch.ts'

const SITES = ['north', 'east', 'south', 'west']
/** Seconds of the recording: shortly before the fault, after the lowest frequency, and after the return to 50 Hz. */
const [FROM_S, PAST_LOWEST_S, RECOVERED_S] = [85, 180, 360]
const RECORDING_START_MS = Date.parse('2019-08-09T15:51:00Z')
const SAMPLE_MS = 2
/** The sensors begin this far in the past, so that nobody waits for the sites to warm up. */
const BACKLOG_MS = 45_000
const TELL_S = 10
const SIGNAL = `mains --push --rhythm 50Hz --rate ${1000 / SAMPLE_MS} --times utc --chain`.split(' ')
const NOTICE =
  'The waves are made from the recorded frequency, which has one value a second, and they carry today’s times.\n' +
  'Contains data licensed from NESO.'

interface GridOptions {
  root: string
  /** The first of the ports for peers, and the first of those for the API. */
  firstPorts: number[]
  once: boolean
  json: boolean
  for?: number
  timeout: number
}

type Events = DocumentOf<typeof listSignalEvents>

/** Replays Britain's outage at four operators of a new mesh, and verifies their proof of it. @returns the exit code */
export async function runGrid(options: GridOptions, stop: AbortSignal): Promise<number> {
  const { root } = options
  const [nodes, proof] = [await placeSites(options), join(root, 'outage.proof')]
  await makeRoot(root, nodes)
  await Promise.all([removeOld(root, nodes), rm(proof, { force: true })])
  await bundle()
  await buildPage()
  say(`Four operators replay Britain’s outage of 9 August 2019.\n${NOTICE}`)
  const replay = new Replay(options, stop)
  try {
    await foundMesh(nodes, { root, signal: stop }, 2 * Math.PI * 50)
    await replay.start(nodes)
    const event = await replay.play()
    await kairos(nodes[0]!.path, ['epoch', 'export', String(event.height), '-o', proof], stop)
    await replay.stop()
    const verify = ['epoch', 'verify', proof, '--genesis', genesisFile(root)]
    const verdict = await kairos(nodes[0]!.path, [...verify, ...(options.json ? ['--json'] : [])], stop)
    const command = verify.map((word) => (/\s/.test(word) ? `"${word}"` : word)).join(' ')
    const text = options.json
      ? JSON.stringify({ notice: NOTICE, event, proof, genesis: genesisFile(root), verified: JSON.parse(verdict) })
      : `\nThe nodes have stopped. Anybody can check their proof:\n  npx kairos ${command}\n\n${verdict}\n${NOTICE}`
    process.stdout.write(`${text}\n`)
    return EXIT.ok
  } catch (error) {
    if (stop.aborted) return EXIT.interrupted
    throw error
  } finally {
    await replay.stop()
  }
}

async function placeSites({ root, firstPorts }: GridOptions): Promise<PlacedNode[]> {
  const ports = await choosePorts(firstPorts.flatMap((first) => SITES.map((_, at) => first + at)))
  const addresses = SITES.map((_, at) => `/ip4/127.0.0.1/tcp/${ports[at]}`)
  return SITES.map((name, at) => ({
    name,
    cell: name,
    role: 'full',
    founder: true,
    column: null,
    path: join(root, name),
    listen: addresses[at]!,
    bootstrap: addresses.slice(0, at),
    apiPort: ports[SITES.length + at]!,
  }))
}

/** The nodes and their sensors. The grid stays at its first frequency until the replay begins. */
class Replay {
  readonly #hz = readBritainHz().slice(FROM_S)
  readonly #running: RunningNode[] = []
  readonly #over = new AbortController()
  readonly #options: GridOptions
  readonly #signal: AbortSignal
  readonly #originMs = Date.now()
  #phaseAt = makeWavePhase(this.#hz.slice(0, 1))

  constructor(options: GridOptions, stop: AbortSignal) {
    this.#options = options
    this.#signal = anySignal([stop, this.#over.signal])
  }

  async start(nodes: PlacedNode[]): Promise<void> {
    for (const node of nodes) {
      await writeConfig(node, { 'logging.level': 'warn' })
      this.#running.push({ node, ...startNode(node.path), view: undefined })
    }
    await this.#waitUntil('the four nodes agree on epochs', async () => {
      const statuses = await Promise.all(nodes.map(({ path }) => documentAt<StatusDocument>(path, 'status')))
      return statuses.every((status) => status?.ready === true && status.chain.height > 0)
    })
    for (const { path } of nodes) await kairos(path, ['signal', 'add', ...SIGNAL], this.#signal)
    for (const [at, { path }] of nodes.entries()) void this.#runSensor(path, at / 5)
    await this.#waitUntil('the sites are phase-locked', async () => {
      const { isLocked, isSigning } = await this.#look()
      return isLocked && isSigning
    })
    const page = await pageOf(nodes[0]!.path)
    if (page !== undefined) say(`Open ${page} and choose Coherence to see each site’s frequency.`)
  }

  /** @returns the outage, as far as the mesh has signed it when the replay ends */
  async play(): Promise<Events['events'][number]> {
    const { once, for: limitS = Infinity } = this.#options
    const lengthS = Math.min(limitS, (once ? PAST_LOWEST_S : RECOVERED_S) - FROM_S)
    const calmS = Math.ceil((Date.now() - this.#originMs) / 1000)
    // The recording goes on with an overshoot, which would be a second event.
    const played = this.#hz.slice(0, RECOVERED_S - FROM_S)
    this.#phaseAt = makeWavePhase([...Array<number>(calmS).fill(played[0]!), ...played])
    say(`The replay takes ${lengthS} s.\n\nUTC 2019  RECORDED   SIGNED`)
    for (let next = 0; next < lengthS + TELL_S; next += TELL_S) {
      const second = Math.min(next, Math.floor(lengthS))
      await sleep(Math.max(0, this.#originMs + 1000 * (calmS + second) - Date.now()), this.#signal)
      const time = new Date(RECORDING_START_MS + 1000 * (FROM_S + second)).toISOString().slice(11, 19)
      say(`${time}  ${this.#hz[second]!.toFixed(3)} Hz  ${(await this.#look()).text}`)
    }
    // On a busy machine, the chain can be several seconds behind the sensors.
    const reachedHz = Math.min(...played.slice(0, lengthS)) + 0.01
    return this.#waitUntil('an epoch proves the event', async () => {
      const { event } = await this.#look()
      const hasCaughtUp = lengthS < played.length && (event?.lowestHz ?? Infinity) <= reachedHz
      return (hasCaughtUp || event?.end !== undefined) && event
    })
  }

  async stop(): Promise<void> {
    this.#over.abort()
    await stopNodes(this.#running)
  }

  async #look(): Promise<{
    isLocked: boolean
    isSigning: boolean
    event: Events['events'][number] | undefined
    text: string
  }> {
    const { name, path } = this.#running[0]!.node
    const chain = (await documentAt<StatusDocument>(path, 'status'))?.chain
    const { isSigning = false, events = [] } = (await documentAt<Events>(path, 'signals/mains/events')) ?? {}
    const [isLocked, [event]] = [chain?.collapsed === true, events]
    const lowest = event?.lowestHz === undefined ? '' : `, an event down to ${event.lowestHz.toFixed(3)} Hz`
    const verdict = `${isLocked ? '' : 'not '}phase-locked${lowest}${event?.end === undefined ? '' : ', which is over'}`
    return { isLocked, isSigning, event, text: chain ? `epoch ${chain.height}: ${verdict}` : `${name} does not answer` }
  }

  async #waitUntil<T>(what: string, look: () => Promise<T | false | undefined>): Promise<T> {
    const { timeout } = this.#options
    say(`waiting until ${what}`)
    for (const endMs = Date.now() + 1000 * timeout; Date.now() < endMs; await sleep(1000, this.#signal)) {
      const found = await look()
      if (found) return found
      throwIfDead(this.#running, 'early')
    }
    throw new CodedError('E_TIMEOUT', `gave up after ${timeout} s of waiting until ${what}`, {
      hint: 'on a slow or busy machine, allow more time with npm start -- --grid --timeout SECONDS',
    })
  }

  /** Samples that the node has not acknowledged are sent again. */
  async #runSensor(path: string, lagRad: number): Promise<void> {
    for (let fromMs = Date.now() - BACKLOG_MS; !this.#signal.aborted; await rest(200, this.#signal)) {
      const length = Math.floor(Math.min(Date.now() - fromMs, 10_000) / SAMPLE_MS)
      const times = Array.from({ length }, (_, k) => fromMs + k * SAMPLE_MS)
      const phases = times.map((ms) => this.#phaseAt((ms - this.#originMs) / 1000) - lagRad)
      const values = phases.map((phase) => Math.round(3250 * Math.cos(phase)) / 10)
      if (await documentAt(path, 'signals/mains/readings', { values, times })) fromMs += times.length * SAMPLE_MS
    }
  }
}
