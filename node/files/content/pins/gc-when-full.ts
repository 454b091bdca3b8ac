import { setTimeout as rest } from 'node:timers/promises'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { GcRow } from '../schemas.ts'
import type { PinStore } from './types.ts'

/** Writers that wait for room resume after this many bytes are freed, while the sweep continues. */
const ENOUGH_BYTES = 16 * 1_048_576
/** After a sweep that found nothing, the next one waits this many times as long, but a minute at most. */
const REST_FACTOR = 4
const MAX_REST_MS = 60_000
/** While an operator's own sweep runs. */
const RUNNING_MS = 500

export interface GcWhenFullInit {
  gc: () => AsyncIterable<GcRow>
  store: Pick<PinStore, 'usedBytes'>
  /** Returns the size of the pinned blocks. */
  stat: () => Promise<{ bytes: number }>
  /** Aborts when the store closes. */
  signal: () => AbortSignal
}

/** Runs one sweep at a time for all writers that find the store full. It removes only what nothing holds. */
export class GcWhenFull {
  readonly #init: GcWhenFullInit
  #running: Promise<void> | undefined
  #progress = Promise.withResolvers<boolean>()
  #notBefore = -Infinity

  constructor(init: GcWhenFullInit) {
    this.#init = init
  }

  /** @returns whether there is more room now */
  async makeRoom(): Promise<boolean> {
    if (this.#running === undefined) {
      if (!(await this.#isWorthIt())) return false
      this.#running ??= this.#sweep()
    }
    return this.#progress.promise
  }

  /** Resolves when none runs. */
  async settled(): Promise<void> {
    await this.#running
  }

  /** There are blocks that no pin holds, though leases may. */
  async #isWorthIt(): Promise<boolean> {
    const { store, stat } = this.#init
    return ((await store.usedBytes?.()) ?? 0) > (await stat()).bytes
  }

  async #sweep(): Promise<void> {
    let told = 0
    let freed = 0
    let begun = 0
    try {
      await rest(Math.max(0, this.#notBefore - performance.now()), undefined, { signal: this.#init.signal() })
      begun = performance.now()
      for await (const row of this.#init.gc()) {
        freed = Math.max(row.removedBytes ?? 0, row.freedBytes)
        if (freed - told < ENOUGH_BYTES) continue
        told = freed
        this.#tell(true)
      }
    } catch (error) {
      // The running sweep also makes room.
      if (codeOf(error) === 'E_GC_RUNNING') {
        await rest(RUNNING_MS)
        return this.#end(true)
      }
    }
    const now = performance.now()
    if (freed === 0) this.#notBefore = now + Math.min(MAX_REST_MS, REST_FACTOR * (now - begun))
    // Blocks leave the disk only at the end of a sweep.
    this.#end(freed > 0)
  }

  /** Later callers wait for the next sweep. */
  #end(isRoom: boolean): void {
    this.#running = undefined
    this.#tell(isRoom)
  }

  #tell(isRoom: boolean): void {
    this.#progress.resolve(isRoom)
    this.#progress = Promise.withResolvers()
  }
}
