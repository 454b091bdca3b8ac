import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { CodedError } from '../../protocols/shared/errors.ts'
import { cellLacks } from './cells.ts'
import { chainLacks } from './chain.ts'
import { startNode } from './cli.ts'
import { viewOf, type NodeView } from './client.ts'
import { prepare, type PlacedNode, type PrepareOptions } from './prepare.ts'
import { sharedOf, type Shared } from './shared.ts'
import { askToStop } from '../../node/base/system/signals.ts'

const POLL_MS = 100
/** Constant polling slows a node's start, so the pause between polls is this many times the last response time. */
const POLL_REST = 10
const LONGEST_POLL_MS = 500
/** Signals and the clock change slowly, so they are asked for less often than the rest. */
const SHARED_EVERY_MS = 5000
/** A node that has not stopped by then is killed. */
const STOP_TIMEOUT_MS = 10_000

export interface RunningNode {
  node: PlacedNode
  child: ChildProcess
  stderr: () => string
  view: (NodeView & { api: string }) | undefined
}

/** @returns the exit code or the signal that ended it; undefined while it runs */
export function endOf({ child }: RunningNode): number | string | undefined {
  return child.exitCode ?? child.signalCode ?? undefined
}

/** The nine processes and their statuses. */
export class LocalMesh {
  readonly running: RunningNode[] = []
  shared: Shared | undefined
  /** The latest news of the example alert. */
  alertNews: string | undefined
  #sharedAt = -Infinity
  readonly #options: PrepareOptions
  readonly #nodes: PlacedNode[]
  #stopping = false

  constructor(nodes: PlacedNode[], options: PrepareOptions) {
    this.#nodes = nodes
    this.#options = options
  }

  /** @throws {CodedError} E_LOCAL_MESH when a command fails or a node dies at its start, E_STORAGE_UNWRITABLE */
  async start(progress: (text: string) => void): Promise<void> {
    progress('preparing four operators')
    await prepare(this.#nodes, this.#options)
    for (const node of this.#nodes) this.running.push({ node, ...startNode(node.path), view: undefined })
    progress('waiting until all are connected, hear each other and agree on epochs')
  }

  /**
   * Resolves when every node is connected as its role says and hears every reporting node, each cell is whole, and epochs
   * are final. Polls only the first node that lacks something: nine that are polled at once start late.
   */
  async ready(): Promise<void> {
    for (;;) {
      this.#options.signal.throwIfAborted()
      if (!this.#stopping) throwIfDead(this.running)
      const next = this.running.find((running) => this.#lacks(running) !== undefined)
      const asked = performance.now()
      if (next !== undefined) await refresh(next)
      if (next === undefined || this.#lacks(next) === undefined) {
        // When one node is ready, the others usually are too, and their last statuses may be outdated.
        await this.refresh()
        if (this.unready().length === 0) return
        continue
      }
      const restMs = Math.min(POLL_REST * (performance.now() - asked), LONGEST_POLL_MS)
      await delay(Math.max(POLL_MS, restMs), undefined, { signal: this.#options.signal })
    }
  }

  /** @returns why the mesh is not ready, as its nodes last said; empty when it is */
  unready(): string[] {
    return this.running.flatMap((running) => this.#lacks(running) ?? [])
  }

  #lacks({ node, view }: RunningNode): string | undefined {
    if (view === undefined) return `${node.name} does not answer`
    if (!view.status.ready) return `${node.name}: ${view.status.reasons.join(', ')}`
    const needed = node.role === 'light' ? 1 : this.#nodes.filter((other) => other.role !== 'light').length - 1
    if (view.status.peers.connected < needed) return `${node.name}: ${view.status.peers.connected} of ${needed} peers`
    const fresh = view.coherence.reports.filter((report) => report.state === 'fresh')
    const heard = new Set(fresh.map((report) => report.name))
    const reporters = this.#nodes.filter(({ column }) => column !== null).map(({ name }) => name)
    const missing = reporters.filter((name) => !heard.has(name))
    if (missing.length > 0) return `${node.name} does not hear ${missing.join(', ')}`
    return [...cellLacks(node, view.status.cells), ...chainLacks(node, view.status.chain)][0]
  }

  async refresh(): Promise<void> {
    await Promise.all(this.running.map(refresh))
    if (performance.now() - this.#sharedAt < SHARED_EVERY_MS) return
    this.#sharedAt = performance.now()
    const asked = this.running.find(({ node, view }) => view !== undefined && node.column !== null)
    this.shared = asked && (await sharedOf(asked.node))
  }

  /** Ends every process that this mesh started, and no other. Safe to call twice. */
  async stop(): Promise<void> {
    this.#stopping = true
    await stopNodes(this.running)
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
