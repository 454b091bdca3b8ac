import { codeOf } from '../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../protocols/shared/keyed-lock.ts'
import type { Scheduler } from '../../base/host/scheduler.ts'
import { Task } from '../../base/host/task.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'

const EVERY_MS = 2_000

/** Whether an error says only that the cell cannot agree now. */
export function isCellAway(error: unknown): boolean {
  return /^E_(NO_QUORUM|OUTCOME_UNKNOWN|PEER_UNREACHABLE|TIMEOUT|CELL_(BUSY|CLOCK|SPLIT))$/.test(codeOf(error))
}

interface ErrandsInit<Errand> {
  /** The name of the task. */
  name: string
  store: Sublevel
  scheduler: Scheduler
  /** It must be safe to repeat. @returns whether the errand is done */
  run(errand: Errand, signal: AbortSignal): Promise<boolean>
}

/** Changes that this node still has to ask of its cell. They are kept on disk as JSON, and tried until they are done. */
export class Errands<Errand> {
  /** The errand that has failed last in the last round. */
  problem: { errand: Errand; error: unknown } | undefined
  readonly #init: ErrandsInit<Errand>
  readonly #task: Task
  readonly #writing = new KeyedLock()
  #isNeeded = true

  constructor(init: ErrandsInit<Errand>) {
    this.#init = init
    const [run, isNeeded] = [(signal: AbortSignal) => this.#runAll(signal), () => this.#isNeeded]
    this.#task = new Task({ name: init.name, everyMs: EVERY_MS, run, isNeeded }, init.scheduler)
  }

  /** False also while that is not known yet. */
  get isEmpty(): boolean {
    return !this.#isNeeded && this.#task.state.phase !== 'running'
  }

  start(): void {
    this.#task.start()
  }

  stop(): Promise<void> {
    return this.#task.stop()
  }

  /** Tries each errand once more. A round that is under way may have missed some. */
  async runNow(): Promise<void> {
    if (this.#task.state.phase === 'running') await this.#task.runNow()
    await this.#task.runNow()
  }

  async put(key: string, errand: Errand): Promise<void> {
    await this.#writing.run(key, undefined, () => this.#init.store.put(key, Buffer.from(JSON.stringify(errand))))
    this.#isNeeded = true
    this.#task.resume()
  }

  /** Drops an errand, unless it has been replaced since it was read. */
  drop(key: string, errand: Errand, { sync = true } = {}): Promise<void> {
    const { store } = this.#init
    return this.#writing.run(key, undefined, async () => {
      if (Buffer.from((await store.get(key)) ?? []).toString() === JSON.stringify(errand))
        await store.del(key, { sync })
    })
  }

  async *entries(): AsyncGenerator<[key: string, errand: Errand]> {
    for await (const [key, value] of this.#init.store.entries({}))
      yield [Buffer.from(key).toString(), JSON.parse(Buffer.from(value).toString()) as Errand]
  }

  async #runAll(signal: AbortSignal): Promise<void> {
    this.#isNeeded = false
    let problem: typeof this.problem
    for await (const [key, errand] of this.entries()) {
      this.#isNeeded = true
      try {
        if (await this.#init.run(errand, signal)) await this.drop(key, errand)
      } catch (error) {
        signal.throwIfAborted()
        problem = { errand, error }
        if (isCellAway(error)) break
      }
    }
    this.problem = problem
  }
}
