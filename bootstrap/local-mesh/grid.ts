import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { StatusDocument } from '../../node/app/start/operations.ts'
import { EXIT } from '../../node/base/host/error-kinds.ts'
import type { DocumentOf } from '../../node/base/http/route.ts'
import type { EpochDocument } from '../../node/mesh/chain/schemas.ts'
import type { listSignalEvents } from '../../node/sensing/signals/routes.ts'
import { anySignal } from '../../protocols/shared/any-signal.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { rest, sleep } from '../../protocols/shared/pause.ts'
import { bundle } from '../build/bundle.js'
import { buildPage } from '../build/page.js'
import { findExtreme, formatTime, STEP_S } from '../recording/grid-curve.ts'
import { makeWavePhase } from '../recording/wave.ts'
import { kairos, startNode } from './cli.ts'
import { documentAt, pageOf } from './client.ts'
import type { GridSource } from './grid-source.ts'
import { stopNodes, throwIfDead, type RunningNode } from './mesh.ts'
import { choosePorts } from './ports.ts'
import { foundMesh, genesisFile, makeRoot, removeOld, writeConfig, type PlacedNode } from './prepare.ts'
import { say } from './say.ts'

const SITES = ['north', 'east', 'south', 'west']
/** With `--once`, the replay ends so long after the greatest deviation. */
const PAST_EXTREME_S = 11
/** An event wakes the chain, and ends after ten normal seconds. This long after the replay, all of it is signed. */
const SETTLED_S = 60
/** The default policy's band, as a share of the nominal frequency. */
const BAND = 0.001
const CLOSE_HZ = 0.01
const SAMPLE_MS = 2
/** The sensors begin this far in the past, so that nobody waits for the sites to warm up. */
const BACKLOG_MS = 45_000
const TELL_S = 10
const SIGNAL = `mains --push --rate ${1000 / SAMPLE_MS} --times utc --chain`.split(' ')

interface GridOptions {
  source: GridSource
  root: string
  /** The first of the ports for peers, and the first of those for the API. */
  firstPorts: number[]
  once: boolean
  json: boolean
  for?: number
  timeout: number
}

type Events = DocumentOf<typeof listSignalEvents>
type SignedEvent = Events['events'][number]

/** Replays a grid's frequency at four operators of a new mesh, and verifies their proof. @returns the exit code */
export async function runGrid(options: GridOptions, stop: AbortSignal): Promise<number> {
  const { root, source } = options
  const { notice } = source
  const [nodes, proof] = [await placeSites(options), join(root, 'outage.proof')]
  await makeRoot(root, nodes)
  await Promise.all([removeOld(root, nodes), rm(proof, { force: true })])
  await bundle()
  await buildPage()
  say(`Four operators replay ${source.title}.\n${notice}`)
  const replay = new Replay(options, stop)
  try {
    await foundMesh(nodes, { root, signal: stop }, ['--omega', String(2 * Math.PI * source.curve.nominalHz)])
    await replay.start(nodes)
    const { event, height } = await replay.play()
    if (event === null) say('The mesh has signed no event, so the proof is that of its latest epoch.')
    await kairos(nodes[0]!.path, ['epoch', 'export', String(height), '-o', proof], stop)
    await replay.stop()
    const verify = ['epoch', 'verify', proof, '--genesis', genesisFile(root)]
    const verdict = await kairos(nodes[0]!.path, [...verify, ...(options.json ? ['--json'] : [])], stop)
    const command = verify.map((word) => (/\s/.test(word) ? `"${word}"` : word)).join(' ')
    const text = options.json
      ? JSON.stringify({ notice, event, proof, genesis: genesisFile(root), verified: JSON.parse(verdict) })
      : `\nThe nodes have stopped. Anybody can check their proof:\n  npx kairos ${command}\n\n${verdict}\n${notice}`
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
    sensor: null,
    path: join(root, name),
    listen: addresses[at]!,
    bootstrap: addresses.slice(0, at),
    apiPort: ports[SITES.length + at]!,
  }))
}

function extremeOf({ nominalHz, lowestHz = nominalHz, highestHz = nominalHz }: SignedEvent): number {
  return highestHz - nominalHz > nominalHz - lowestHz ? highestHz : lowestHz
}

const deviationOf = (event: SignedEvent): number => Math.abs(extremeOf(event) - event.nominalHz)

function describeEvent(event: SignedEvent | undefined): string {
  if (event?.lowestHz === undefined) return ''
  const [hz, over] = [extremeOf(event), event.end === undefined ? '' : ', which is over']
  return `, an event ${hz > event.nominalHz ? 'up' : 'down'} to ${hz.toFixed(3)} Hz${over}`
}

/** The nodes and their sensors. The grid stays at its first frequency until the replay begins. */
class Replay {
  readonly #running: RunningNode[] = []
  readonly #over = new AbortController()
  readonly #options: GridOptions
  readonly #signal: AbortSignal
  readonly #originMs = Date.now()
  #phaseAt: (seconds: number) => number

  constructor(options: GridOptions, stop: AbortSignal) {
    this.#options = options
    this.#phaseAt = makeWavePhase(options.source.curve.hz.slice(0, 1))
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
    const add = ['signal', 'add', ...SIGNAL, '--rhythm', `${this.#options.source.curve.nominalHz}Hz`]
    for (const { path } of nodes) await kairos(path, add, this.#signal)
    for (const [at, { path }] of nodes.entries()) void this.#runSensor(path, at / 5)
    await this.#waitUntil('the sites are locked', async () => {
      const { isLocked, isSigning } = await this.#look()
      return isLocked && isSigning
    })
    const page = await pageOf(nodes[0]!.path)
    if (page !== undefined) say(`Open ${page} and choose Coherence to see each site’s frequency.`)
  }

  /** @returns the event with the greatest deviation, as far as the mesh has signed it, and the epoch that proves it */
  async play(): Promise<{ event: SignedEvent | null; height: number }> {
    const { once, for: limitS = Infinity, source } = this.#options
    const { hz, nominalHz, startS } = source.curve
    const wholeS = (hz.length - 1) * STEP_S
    const onceS = once ? findExtreme(hz, nominalHz) * STEP_S + PAST_EXTREME_S : Infinity
    const lengthS = Math.ceil(Math.min(limitS, wholeS, onceS) - STEP_S / 2)
    const played = hz.slice(0, Math.round(lengthS / STEP_S) + 1)
    const calmS = Math.ceil((Date.now() - this.#originMs) / 1000)
    const calm = Array<number>(Math.round(calmS / STEP_S)).fill(hz[0]!)
    this.#phaseAt = makeWavePhase([...calm, ...played], STEP_S)
    say(`The replay takes ${lengthS} s.\n\nTIME      ${source.heading.padEnd(11)}SIGNED`)
    for (let next = 0; next < lengthS + TELL_S; next += TELL_S) {
      const second = Math.min(next, lengthS)
      await sleep(Math.max(0, this.#originMs + 1000 * (calmS + second) - Date.now()), this.#signal)
      const time = formatTime(source.curve, startS + second).padEnd(8)
      const now = played[Math.round(second / STEP_S)] ?? played.at(-1)!
      say(`${time}  ${now.toFixed(3)} Hz  ${(await this.#look()).text}`)
    }
    return this.#waitForProof(played, this.#originMs + 1000 * (calmS + lengthS))
  }

  /** On a busy machine, the chain can be several seconds behind the sensors. */
  #waitForProof(played: number[], endMs: number): Promise<{ event: SignedEvent | null; height: number }> {
    const { nominalHz } = this.#options.source.curve
    const greatestHz = Math.abs(played[findExtreme(played, nominalHz)]! - nominalHz)
    const endsInBand = Math.abs(played.at(-1)! - nominalHz) <= BAND * nominalHz
    return this.#waitUntil('an epoch proves the replay', async () => {
      const epoch = await documentAt<EpochDocument>(this.#running[0]!.node.path, 'epochs/show')
      const { events } = await this.#look()
      if (events === undefined || epoch === undefined) return false
      const [event] = events.toSorted((a, b) => deviationOf(b) - deviationOf(a))
      const isSigned = event && deviationOf(event) >= greatestHz - CLOSE_HZ && (!endsInBand || event.end !== undefined)
      // The sites' means over 200 ms do not reach a sharp extreme, and a calm grid has no event to wait for.
      const isSettled = greatestHz <= BAND * nominalHz || Date.now() >= endMs + 1000 * SETTLED_S
      return (isSigned || isSettled) && { event: event ?? null, height: (event ?? epoch).height }
    })
  }

  async stop(): Promise<void> {
    this.#over.abort()
    await stopNodes(this.#running)
  }

  async #look(): Promise<{
    isLocked: boolean
    isSigning: boolean
    events: SignedEvent[] | undefined
    text: string
  }> {
    const { name, path } = this.#running[0]!.node
    const chain = (await documentAt<StatusDocument>(path, 'status'))?.chain
    const { isSigning = false, events } = (await documentAt<Events>(path, 'signals/mains/events')) ?? {}
    const isLocked = chain?.collapsed === true
    const verdict = `${isLocked ? '' : 'not '}locked${describeEvent(events?.[0])}`
    return {
      isLocked,
      isSigning,
      events,
      text: chain ? `epoch ${chain.height}: ${verdict}` : `${name} does not answer`,
    }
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
      hint: 'on a slow or busy machine, allow more time with `npm start -- --grid --timeout SECONDS`',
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
