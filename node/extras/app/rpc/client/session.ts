import { backoffMs, jittered } from '../../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { Connection, FAILOVER_PING_MS, NodeError, WINDOW } from './connection.ts'
import type { ConnectOptions, Dial } from './types.ts'

const RECONNECT_MS = 60_000
const FIRST_PAUSE_MS = 50
const LONGEST_PAUSE_MS = 2000
const SHORTEST_RENEWAL_MS = 200
const LONGEST_TIMER_MS = 2 ** 31 - 1

export interface SessionOptions extends ConnectOptions {
  token: NonNullable<ConnectOptions['token']>
  /** The token comes from a file that a starting node writes only after it has begun to listen. */
  mayBeOutdated?: boolean
}

/** Keeps an authenticated connection and a valid token. */
export class Session {
  readonly #dials: readonly Dial[]
  readonly #options: SessionOptions
  readonly #closing = new AbortController()
  #token: SessionOptions['token']
  #current: Connection | undefined
  /** The connections that may still be open. */
  #all: Connection[] = []
  #connecting: Promise<Connection> | undefined
  #renewal: ReturnType<typeof setTimeout> | undefined

  constructor(dials: readonly Dial[], options: SessionOptions) {
    this.#dials = dials
    this.#options = options
    this.#token = options.token
  }

  get closed(): AbortSignal {
    return this.#closing.signal
  }

  get nodes(): number {
    return this.#dials.length
  }

  /** Tries each node once. The node that was just lost comes last. */
  async open(): Promise<Connection> {
    const next = this.#dials.indexOf(this.#current?.dial as Dial) + 1
    const errors: unknown[] = []
    for (const dial of [...this.#dials.slice(next), ...this.#dials.slice(0, next)]) {
      try {
        return await this.#openAt(dial)
      } catch (error) {
        this.closed.throwIfAborted()
        errors.push(error)
      }
    }
    if (errors.length === 1) throw errors[0]
    const message = `no node answers: ${errors.map(messageOf).join('; ')}`
    const hint = 'check that a node runs; a web page also needs its origin in api.cors_origins'
    throw errors.find((error) => !isTransient(error)) ?? new CodedError('E_NODE_UNREACHABLE', message, { hint })
  }

  async #openAt(dial: Dial): Promise<Connection> {
    const token = typeof this.#token === 'string' ? this.#token : await this.#token()
    const connection = await Connection.open(dial, this.nodes > 1 ? FAILOVER_PING_MS : undefined)
    try {
      await this.#authenticate(connection, token)
      this.#all = [...this.#all.filter(({ isClosed }) => !isClosed), connection]
      return (this.#current = connection)
    } catch (error) {
      connection.close()
      throw error
    }
  }

  /** Returns the open connection, or waits for a new one. */
  async connection(): Promise<Connection> {
    this.closed.throwIfAborted()
    if (this.#current?.isUsable) return this.#current
    return (this.#connecting ??= this.#reconnect().finally(() => (this.#connecting = undefined)))
  }

  close(): void {
    this.#closing.abort(new CodedError('E_ABORTED', 'the client was closed'))
    clearTimeout(this.#renewal)
    for (const connection of this.#all) connection.close()
  }

  async #reconnect(): Promise<Connection> {
    const { reconnectMs = RECONNECT_MS, mayBeOutdated = false } = this.#options
    const deadline = performance.now() + reconnectMs
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.open()
      } catch (error) {
        const isWorthRetrying = isTransient(error) || (mayBeOutdated && codeOf(error) === 'E_UNAUTHORIZED')
        if (!isWorthRetrying || performance.now() >= deadline) throw error
      }
      await sleep(jittered(backoffMs(attempt, FIRST_PAUSE_MS, LONGEST_PAUSE_MS)), this.closed)
    }
  }

  async #authenticate(connection: Connection, token: string): Promise<void> {
    // A token that was read from a file usually ends with a line break.
    const params = { token: token.trim(), window: WINDOW }
    const { expiresInMs } = await connection.ask<{ expiresInMs: number | null }>('rpc.authenticate', params)
    this.closed.throwIfAborted()
    clearTimeout(this.#renewal)
    if (expiresInMs !== null) this.#planRenewal(performance.now() + expiresInMs)
  }

  /** A renewal is tried when half of the remaining time has passed. */
  #planRenewal(expiresAt: number): void {
    const waitMs = Math.min((expiresAt - performance.now()) / 2, LONGEST_TIMER_MS)
    clearTimeout(this.#renewal)
    if (waitMs < SHORTEST_RENEWAL_MS || this.closed.aborted) return
    this.#renewal = setTimeout(() => {
      // A token that cannot be renewed works until it expires, and calls then fail with the reason.
      this.#renew().catch((error: unknown) => isTransient(error) && this.#planRenewal(expiresAt))
    }, waitMs)
  }

  async #renew(): Promise<void> {
    const connection = await this.connection()
    if (typeof this.#token !== 'string') return this.#authenticate(connection, await this.#token())
    const { token } = await connection.ask<{ token: string }>('tokens.refresh', {})
    this.#token = token
    await this.#authenticate(connection, token)
    this.#options.onToken?.(token)
  }
}

function isTransient(error: unknown): boolean {
  return error instanceof NodeError ? error.status >= 500 : codeOf(error) !== 'E_ABORTED'
}
