import { setImmediate as nextTurn } from 'node:timers/promises'

const SLICE_MS = 20

/** Runs one task at a time. The tasks of a lane keep their order, and the lanes take turns, so a long lane starves no other. */
export class Turns {
  readonly #lanes = new Map<string, (() => unknown)[]>()

  add(name: string, task: () => unknown): void {
    const lane = this.#lanes.get(name)
    if (lane !== undefined) lane.push(task)
    // The messages that have piled up are all read before the first task runs.
    else if (this.#lanes.set(name, [task]).size === 1) setImmediate(() => void this.#run())
  }

  /** The iterator of a map also visits the lanes that are added meanwhile. */
  async #run(): Promise<void> {
    for (const [name, lane] of this.#lanes) {
      const until = performance.now() + SLICE_MS
      while (lane.length > 0 && performance.now() < until) await lane.shift()!()
      // Messages and timers get their lanes before this one continues.
      if (lane.length > 0) await nextTurn()
      this.#lanes.delete(name)
      if (lane.length > 0) this.#lanes.set(name, lane)
    }
  }
}
