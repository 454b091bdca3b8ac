import { CodedError } from '../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../protocols/shared/unless-aborted.ts'

const MAX_WAITING = 32

/** The requests for one model. A few run at once, and the others wait in their order. */
export class Queue {
  running = 0
  readonly #slots: number
  readonly #waiting = new Set<() => void>()

  constructor(slots: number) {
    this.#slots = slots
  }

  get waiting(): number {
    return this.#waiting.size
  }

  /** The caller must call `leave` afterwards, unless this throws. @throws {CodedError} E_MODEL_BUSY */
  async enter(name: string, signal: AbortSignal): Promise<void> {
    if (this.running < this.#slots) return void this.running++
    if (this.waiting >= MAX_WAITING)
      throw new CodedError('E_MODEL_BUSY', `${MAX_WAITING} requests are already waiting for ${name}`, {
        hint: 'try again later, or install an engine on more members',
      })
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#waiting.add(resolve)
    try {
      await unlessAborted(promise, signal)
    } catch (error) {
      // The request may have been given a slot in the same turn.
      if (!this.#waiting.delete(resolve)) this.leave()
      throw error
    }
  }

  leave(): void {
    const [next] = this.#waiting
    if (next === undefined) return void this.running--
    this.#waiting.delete(next)
    next()
  }
}
