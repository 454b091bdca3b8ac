import { hintOf } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import type { Service } from './service.ts'

interface Started {
  name: string
  stop: () => Promise<void>
}

/**
 * Starts services in order and stops them in reverse order. If a step fails, the earlier services are stopped and the
 * error names the step. A service that fails to stop does not keep the others from stopping. If a stop begins during
 * the start, for example because storage failed, nothing is left running and the start fails with that cause.
 */
export class Lifecycle {
  readonly #started: Started[] = []
  readonly #onStopError: (service: string, error: unknown) => void
  #stopping: Promise<void> | undefined
  #failure: unknown

  constructor(onStopError: (service: string, error: unknown) => void) {
    this.#onStopError = onStopError
  }

  /** The first failure, if a failure caused the stop. */
  get failure(): unknown {
    return this.#failure
  }

  /** A write that arrives after a stop has closed its store is no disk failure. It was never acknowledged. */
  isLateWrite(error: unknown): boolean {
    return this.#stopping !== undefined && codeOf(error) === 'E_STORAGE_CLOSED'
  }

  /** Acquires a resource that must be released, such as a lock or an open database. */
  async hold<T>(name: string, acquire: () => Promise<T>, release: (resource: T) => Promise<void>): Promise<T> {
    return this.#step('the node', async () => {
      const resource = await acquire()
      this.#started.push({ name, stop: () => release(resource) })
      return resource
    })
  }

  /** Builds a part that holds nothing yet. If that fails, the start fails under the part's name. */
  async create<T>(name: string, create: () => Promise<T>): Promise<T> {
    return this.#step(name, create)
  }

  async start<S extends Service>(name: string, create: () => S | Promise<S>): Promise<S> {
    return this.#step(name, async () => {
      const service = await create()
      this.#started.push({ name, stop: () => service.stop() })
      await service.start()
      return service
    })
  }

  /** A second call waits for the first. @param failure - the cause, unless the stop was requested */
  async stop(failure?: unknown): Promise<void> {
    this.#failure ??= failure
    this.#stopping ??= this.#stopAll()
    await this.#stopping
  }

  async #stopAll(): Promise<void> {
    for (let started = this.#started.pop(); started !== undefined; started = this.#started.pop()) {
      try {
        await started.stop()
      } catch (error) {
        this.#onStopError(started.name, error)
      }
    }
  }

  async #step<T>(name: string, run: () => Promise<T>): Promise<T> {
    this.#refuseWhenStopping()
    try {
      const result = await run()
      // A stop that began during this step has missed what the step started.
      if (this.#stopping !== undefined) await this.#stopAll()
      this.#refuseWhenStopping()
      return result
    } catch (error) {
      const first = this.#failure ?? error
      await this.stop(first)
      await this.#stopAll()
      throw named(name, first)
    }
  }

  #refuseWhenStopping(): void {
    if (this.#stopping === undefined) return
    throw this.#failure ?? new CodedError('E_STOPPING', 'the node is stopping')
  }
}

/** A service did not start. The error has the code, the hint and the details of its cause. */
export class StartFailure extends CodedError {
  readonly service: string

  constructor(service: string, cause: unknown) {
    const [hint, details] = cause instanceof CodedError ? [hintOf(cause), cause.details] : []
    super(codeOf(cause), `${service} did not start: ${messageOf(cause)}`, { hint, details, cause })
    this.service = service
  }
}

function named(service: string, error: unknown): CodedError {
  // A feature that another one has loaded is named already.
  return error instanceof StartFailure && error.service === service ? error : new StartFailure(service, error)
}
