import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../../base/host/scheduler.ts'
import { tellLauncher } from './launched.ts'
import { needsPassphrase } from './method.ts'

const LOOK_MS = 500
/** If the chain halts, no member is ready. They then go back this far apart, so that the cell keeps its quorum. */
const APART_MS = 60_000

/** Watches a release on trial. The launcher goes back if it does not hear in time that the node is ready. */
export class Health {
  readonly #node: NodeContext
  readonly #settleMs: number
  readonly #turn: () => number
  #settledAt = -Infinity
  #tasks: ScheduledTasks | undefined
  #readySince: number | undefined
  #hasStarted = false

  /** @param turn - returns how many members come before this one */
  constructor(node: NodeContext, settleS: number, turn: () => number) {
    this.#turn = turn
    this.#node = node
    this.#settleMs = settleS * 1000
  }

  get isSettled(): boolean {
    return performance.now() - (this.#readySince ?? Infinity) >= this.#settleMs
  }

  start(): void {
    void this.#node.started.then(() => (this.#hasStarted = true))
    const task = {
      name: 'watch the release on trial',
      everyMs: LOOK_MS,
      isPunctual: true as const,
      run: () => this.#look(),
    }
    this.#tasks = this.#node.scheduler.schedule([task])
  }

  async stop(): Promise<void> {
    await this.#tasks?.stop()
  }

  async #look(): Promise<void> {
    const { cellState, operations } = this.#node
    // A read succeeds only when this node has applied everything that the cell has committed.
    const isCaughtUp = (await cellState?.read().catch(() => false)) !== false
    const isReady = this.#hasStarted && isCaughtUp && operations.readiness().ready
    this.#readySince = isReady ? (this.#readySince ?? performance.now()) : undefined
    if (this.isSettled) this.#settledAt = performance.now()
    const isSpared = isCaughtUp && performance.now() - this.#settledAt < this.#turn() * APART_MS
    // The launcher would end an unready node, and nobody would be there to type the passphrase.
    if (this.isSettled || isSpared || (await needsPassphrase(this.#node.paths))) tellLauncher('ready')
  }
}
