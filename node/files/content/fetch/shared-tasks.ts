import { CodedError } from '../../../../protocols/shared/errors.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'

interface Shared<T> {
  result: Promise<T>
  controller: AbortController
  waiting: number
  callers: number
}

/** This is created once, because `abort` without a reason would create an error with a stack for every block. */
const LEFT = new CodedError('E_ABORTED', 'the request was cancelled because no caller is waiting for it')

/**
 * Runs a task once for all concurrent callers with the same key. It is cancelled only when the last caller has left. A
 * caller that arrives after that waits until the task has ended, and starts it again.
 */
export class SharedTasks<T> {
  readonly #tasks = new Map<string, Shared<T>>()
  readonly #copy: (result: T) => T
  #ended: Error | undefined

  /** @param copy - makes each caller's own result, if there are several callers */
  constructor(copy: (result: T) => T = (result) => result) {
    this.#copy = copy
  }

  has(key: string): boolean {
    return this.#tasks.has(key)
  }

  async run(key: string, signal: AbortSignal, task: (signal: AbortSignal) => Promise<T>): Promise<T> {
    for (let old = this.#tasks.get(key); old?.controller.signal.aborted === true; old = this.#tasks.get(key)) {
      await old.result.catch(() => {})
    }
    signal.throwIfAborted()
    if (this.#ended !== undefined) throw this.#ended
    const shared = this.#tasks.get(key) ?? this.#start(key, task)
    shared.waiting++
    shared.callers++
    try {
      const result = await unlessAborted(shared.result, signal)
      return shared.callers > 1 ? this.#copy(result) : result
    } finally {
      if (--shared.waiting === 0 && this.#tasks.get(key) === shared) shared.controller.abort(signal.reason ?? LEFT)
    }
  }

  /** Cancels all tasks, and refuses new ones. */
  end(reason: Error): void {
    this.#ended = reason
    for (const { controller } of this.#tasks.values()) controller.abort(reason)
  }

  #start(key: string, task: (signal: AbortSignal) => Promise<T>): Shared<T> {
    const controller = new AbortController()
    const result = task(controller.signal).finally(() => this.#tasks.delete(key))
    result.catch(() => {})
    const shared: Shared<T> = { controller, waiting: 0, callers: 0, result }
    this.#tasks.set(key, shared)
    return shared
  }
}
