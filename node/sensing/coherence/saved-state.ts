import { messageOf } from '../../../protocols/shared/errors.ts'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { Log } from '../../base/telemetry/log.ts'

const FIRST_PAUSE_MS = 500
const LONGEST_PAUSE_MS = 30_000
/** Writes in between survive a crash of the process, but perhaps not a power cut. */
const SYNC_MS = 600_000

/** Keeps a small state that changes with every sample on disk, at a pace that spares the disk. */
export class SavedState {
  readonly #store: Sublevel
  readonly #key: string
  readonly #log: Pick<Log, 'warn'>
  #encode: (() => Uint8Array | undefined) | undefined
  #timer: NodeJS.Timeout | undefined
  #writing: Promise<void> = Promise.resolve()
  #writes = 0
  #writtenAt = -Infinity
  #syncedAt = performance.now()

  constructor(store: Sublevel, key: string, log: Pick<Log, 'warn'>) {
    this.#store = store
    this.#key = key
    this.#log = log
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#store.get(this.#key)
  }

  /**
   * Saves the state soon. A young state changes most, so the pause between two writes starts short and doubles.
   *
   * @param encode - returns the state at the time of the write, or undefined to delete it
   */
  changed(encode: () => Uint8Array | undefined): void {
    this.#encode = encode
    const pauseMs = backoffMs(this.#writes, FIRST_PAUSE_MS, LONGEST_PAUSE_MS)
    const waitMs = Math.max(0, this.#writtenAt + pauseMs - performance.now())
    this.#timer ??= setTimeout(() => void this.flush(performance.now() - this.#syncedAt >= SYNC_MS), waitMs).unref()
  }

  /** Writes a change that is waiting. A failure is only logged, because the state can be gathered again. */
  flush(sync = true): Promise<void> {
    const encode = this.#encode
    clearTimeout(this.#timer)
    this.#timer = this.#encode = undefined
    if (encode === undefined) return this.#writing
    const bytes = encode()
    this.#writtenAt = performance.now()
    if (sync) this.#syncedAt = this.#writtenAt
    this.#writes = bytes === undefined ? 0 : this.#writes + 1
    const write = () => (bytes ? this.#store.put(this.#key, bytes, { sync }) : this.#store.del(this.#key, { sync }))
    return (this.#writing = this.#writing.then(write).catch((error: unknown) => {
      this.#log.warn('the state of the transducers was not saved', { reason: messageOf(error) })
    }))
  }
}
