import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import type { SyncOverview } from '../../node/sensing/coherence/overview/schema.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { cellLacks } from './cells.ts'
import { chainLacks } from './chain.ts'
import { startNode } from './cli.ts'
import { documentAt, viewOf, type NodeView } from './client.ts'
import { prepare, type PlacedNode, type PrepareOptions } from './prepare.ts'
import { runSensors } from './sensors.ts'
import { sharedOf, type Shared } from './shared.ts'
import { askToStop } from '../../node/base/system/signals.ts'

const POLL_MS = 100
/** Constant polling slows a node's start, so the pause between polls is this many times the last response time. */
const POLL_REST = 10
const LONGEST_POLL_MS = 500
/** A node that has not stopped by then is killed. */
const STOP_TIMEOUT_MS = 10_000

export interface RunningNode {
  node: PlacedNode
  child: ChildProcess
  stderr: () => string
  view: (NodeView & { api: string }) | undefined
  /** While a question of the start is open, no second one is sent. */
  asking?: Promise<void> | undefined
}

/** @returns the exit code or the signal that ended it; undefined while it runs */
export function endOf({ child }: RunningNode): number | string | undefined {
  return child.exitCode ?? child.signalCode ?? undefined
}

interface MeshOptions extends PrepareOptions {
  daysPerSecond: number
}

/** The steps of a node's start, in their order. */
type Stage = 'starting' | 'connecting' | 'forming its cell' | 'waiting for epochs' | 'waiting for reports' | 'ready'

/** The nine processes, their sensors and their statuses. */
export class LocalMesh {
  readonly running: RunningNode[] = []
  shared: Shared | undefined
  /** T_sync and T_global, as the first node that answers sees them. */
  sync: SyncOverview | undefined
  /** The latest news of the example alert. */
  alertNews: string | undefined
  readonly #options: MeshOptions
  readonly #nodes: PlacedNode[]
  #stopping = false
  #sensing: Promise<void> | undefined
  readonly #over = new AbortController()

  constructor(nodes: PlacedNode[], options: MeshOptions) {
    this.#nodes = nodes
    this.#options = options
  }

  get daysPerSecond(): number {
    return this.#options.daysPerSecond
  }

  /** @throws {CodedError} E_LOCAL_MESH when a command fails or a node dies at its start, E_STORAGE_UNWRITABLE */
  async start(progress: (text: string) => void): Promise<void> {
    progress('preparing four operators')
    await prepare(this.#nodes, this.#options)
    for (const node of this.#nodes) this.running.push({ node, ...startNode(node.path), view: undefined })
    progress('starting nine nodes')
  }

  /**
   * Resolves when every node is connected as its role says and hears every reporting node, each cell is whole, and epochs
   * are final. Polls only the first node that lacks something: nine that are polled at once start late.
   */
  async ready(): Promise<void> {
    await this.#until(['waiting for reports', 'ready'])
    // The sensors begin in the past, and a site that is not connected yet would miss those slots of the others.
    this.#sensing = runSensors(this.#nodes, this.#options.daysPerSecond, this.#over.signal)
    await this.#until(['ready'])
  }

  async #until(stages: readonly Stage[]): Promise<void> {
    const isBehind = (running: RunningNode): boolean => !stages.includes(this.#stageOf(running)[0])
    for (;;) {
      this.#options.signal.throwIfAborted()
      if (!this.#stopping) throwIfDead(this.running)
      const next = this.running.find(isBehind)
      const asked = performance.now()
      if (next !== undefined) await learnMore(next)
      if (next === undefined || !isBehind(next)) {
        // When one node is ready, the others usually are too, and their last statuses may be outdated.
        await Promise.all(this.running.map(learnMore))
        if (!this.running.some(isBehind)) return
        continue
      }
      const restMs = Math.min(POLL_REST * (performance.now() - asked), LONGEST_POLL_MS)
      await delay(Math.max(POLL_MS, restMs), undefined, { signal: this.#options.signal })
    }
  }

  /** @returns why the mesh is not ready, as its nodes last said; empty when it is */
  unready(): string[] {
    return this.running.flatMap((running) => this.#stageOf(running)[1] ?? [])
  }

  stages(): { name: string; stage: Stage }[] {
    return this.running.map((running) => ({ name: running.node.name, stage: this.#stageOf(running)[0] }))
  }

  #stageOf({ node, view }: RunningNode): [stage: Stage, lack?: string] {
    if (view === undefined) return ['starting', `${node.name} is still starting`]
    const { peers, cells, chain, ready, reasons } = view.status
    const needed = node.role === 'light' ? 1 : this.#nodes.filter((other) => other.role !== 'light').length - 1
    if (peers.connected < needed) return ['connecting', `${node.name}: ${peers.connected} of ${needed} peers`]
    const [[cellLack], [chainLack]] = [cellLacks(node, cells), chainLacks(node, chain)]
    if (cellLack !== undefined) return ['forming its cell', cellLack]
    if (chainLack !== undefined) return ['waiting for epochs', chainLack]
    if (!ready) return ['waiting for epochs', `${node.name}: ${reasons.join(', ')}`]
    const heard = new Set(view.coherence.reports.filter(({ state }) => state === 'fresh').map(({ name }) => name))
    const missing = this.#nodes.filter(({ name, sensor }) => sensor !== null && !heard.has(name))
    if (missing.length === 0) return ['ready']
    return ['waiting for reports', `${node.name} does not hear ${missing.map(({ name }) => name).join(', ')}`]
  }

  async refresh(): Promise<void> {
    await Promise.all(this.running.map(refresh))
    const asked = this.running.find(({ view }) => view !== undefined)
    this.sync = asked && (await documentAt<SyncOverview>(asked.node.path, 'coherence/overview?source=sensors'))
  }

  /** Asks the nodes that are not ready for their progress. */
  lookAround(): void {
    const behind = this.running.filter((running) => this.#stageOf(running)[0] !== 'ready')
    for (const running of behind) void learnMore(running)
  }

  async askShared(): Promise<void> {
    const asked = this.running.find(({ node, view }) => view !== undefined && node.sensor !== null)
    this.shared = asked && (await sharedOf(asked.node))
  }

  /** Ends every process that this mesh started, and no other. Safe to call twice. */
  async stop(): Promise<void> {
    this.#stopping = true
    this.#over.abort()
    await Promise.all([stopNodes(this.running), this.#sensing])
  }

  /** Reports each node that exits without having been stopped. */
  onDeath(tell: (dead: RunningNode) => void): void {
    for (const running of this.running) {
      running.child.once('exit', () => {
        if (!this.#stopping) tell(running)
      })
    }
  }
}

export async function stopNodes(nodes: readonly RunningNode[]): Promise<void> {
  await Promise.all(
    nodes.map(async (running) => {
      const { child } = running
      if (endOf(running) !== undefined) return
      const ended = once(child, 'exit')
      askToStop(child)
      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS)
      await ended
      clearTimeout(timer)
    }),
  )
}

export function throwIfDead(nodes: readonly RunningNode[], when = 'at its start'): void {
  const dead = nodes.find((running) => endOf(running) !== undefined)
  if (dead !== undefined)
    throw new CodedError('E_LOCAL_MESH', `${dead.node.name} ended ${when}: ${dead.stderr().trim()}`)
}

async function refresh(running: RunningNode): Promise<void> {
  running.view = endOf(running) === undefined ? await viewOf(running.node.path) : undefined
}

/** On a busy machine, some node is always late with its answer. Its last answer then stands, or the start would never end. */
function learnMore(running: RunningNode): Promise<void> {
  return (running.asking ??= viewOf(running.node.path).then((view) => {
    running.view = view ?? running.view
    running.asking = undefined
  }))
}
