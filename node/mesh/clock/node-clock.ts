import { machineTime } from '../../base/host/wall-clock.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import { GuardedClock } from './guarded-clock.ts'
import { TOLERATED_AHEAD_MS } from './verdicts.ts'

const KEY = 'trusted'
/** A crash makes the downtime look longer by at most this much. */
const SAVE_EVERY_MS = 3_600_000

/** @param toleratedMs - a recorded time that is no further ahead than this is left alone */
type ResetStep = (toleratedMs: number) => Promise<string | undefined>

/** The guarded clock of a node. It remembers the last trusted time from one run to the next. */
export class NodeClock extends GuardedClock {
  readonly #store: Sublevel
  readonly #resetSteps: ResetStep[] = []
  readonly #timer: NodeJS.Timeout

  private constructor(store: Sublevel, trustedMs: number | undefined, maxJumpMs: number, system: () => number) {
    super({ system, monotonic: () => performance.now(), trustedMs, maxJumpMs })
    this.#store = store
    // A database that cannot be written stops the node by itself.
    this.#timer = setInterval(() => void this.save().catch(() => undefined), SAVE_EVERY_MS).unref()
  }

  static async open(store: Sublevel, maxJumpMs: number, system = machineTime): Promise<NodeClock> {
    const stored = Number(Buffer.from((await store.get(KEY)) ?? []).toString())
    const clock = new NodeClock(store, stored > 0 ? stored : undefined, maxJumpMs, system)
    await clock.save({ sync: stored === 0 })
    return clock
  }

  async save({ sync = true } = {}): Promise<void> {
    await this.#store.put(KEY, Buffer.from(String(this.trustedMs)), { sync })
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.save({ sync: false }).catch(() => undefined)
  }

  /** @param step - takes a future time out of one store; it says what it did, or returns undefined if there was none */
  onReset(step: ResetStep): void {
    this.#resetSteps.push(step)
  }

  /** Takes the machine's clock as right, and takes later times out of every store. @returns what was done */
  async reset(): Promise<string[]> {
    this.trust()
    await this.save()
    const done: (string | undefined)[] = []
    const failures: unknown[] = []
    // A store that cannot go back now does not keep the others from it.
    for (const step of this.#resetSteps)
      done.push(await step(TOLERATED_AHEAD_MS).catch((error: unknown) => void failures.push(error)))
    if (failures.length > 0) throw failures[0]
    return done.filter((text) => text !== undefined)
  }
}

declare module '../../base/host/node-context.ts' {
  interface EarlyContext {
    /** The time of day, for whatever is recorded or expires. */
    clock: NodeClock
  }
}
