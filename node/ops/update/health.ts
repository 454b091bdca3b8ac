import type { NodeContext } from '../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../base/host/scheduler.ts'
import { tellLauncher } from './launched.ts'

const LOOK_MS = 500

/** Watches a release on trial. The launcher goes back if it does not hear in time that the node is ready. */
export class Health {
  readonly #node: NodeContext
  readonly #settleMs: number
  #tasks: ScheduledTasks | undefined
  #readySince: number | undefined

  constructor(node: NodeContext, settleS: number) {
    this.#node = node
    this.#settleMs = settleS * 1000
  }

  get isSettled(): boolean {
    return performance.now() - (this.#readySince ?? Infinity) >= this.#settleMs
  }

  start(): void {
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
    const isReady = isCaughtUp && operations.readiness().ready
    this.#readySince = isReady ? (this.#readySince ?? performance.now()) : undefined
    if (this.isSettled) tellLauncher('ready')
  }
}
