import { CodedError, type ErrorDetails } from '../../../../../protocols/shared/errors.ts'
import { MAX_MESSAGE_BYTES } from '../limits.ts'
import type { Dial, Wire } from './types.ts'

/** How many items of a stream the node may send ahead of the program. */
export const WINDOW = 256
/** A connection is given up when it has been silent for two pings. */
const PING_EVERY_MS = 15_000
/** A client that has another node to turn to gives up sooner. */
export const FAILOVER_PING_MS = 3000

export interface Item {
  rows?: unknown[]
  bytes?: string
  resume?: object
}

type Step = { item: Item } | { result: unknown } | { error: unknown }

/** An error that the node has answered with. */
export class NodeError extends CodedError {
  /** The status that HTTP would have given. */
  readonly status: number

  constructor(message: string, data: { code?: string; hint?: string; details?: ErrorDetails; status?: number } = {}) {
    super(data.code ?? 'E_INTERNAL', message, { hint: data.hint, details: data.details })
    this.status = data.status ?? 500
  }
}

/** The connection ended before the answer was complete. */
export class Lost extends CodedError {
  constructor() {
    super('E_NODE_UNREACHABLE', 'the connection to the node was lost')
  }
}

/** The messages of one call, in their order. */
export class Inbox {
  readonly id: number
  /** Says whether the call can lose its connection without leaving an outcome unknown. */
  mayBeCut = (): boolean => false
  readonly #steps: Step[] = []
  #wake: (() => void) | undefined

  constructor(id: number) {
    this.id = id
  }

  push(step: Step): void {
    this.#steps.push(step)
    this.#wake?.()
  }

  async next(): Promise<{ item: Item } | { result: unknown }> {
    if (this.#steps.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve))
    const step = this.#steps.shift()!
    if ('error' in step) throw step.error
    return step
  }
}

/** One JSON-RPC connection. It never reconnects. */
export class Connection {
  isClosed = false
  /** The client has moved on. The connection lasts only until its writes are answered. */
  isLeft = false
  /** Connections with the same `dial` lead to the same node. */
  readonly dial: Dial
  readonly #calls = new Map<number, Inbox>()
  #wire: Wire | undefined
  #lastId = 0
  #silentPings = 0
  #pinger: ReturnType<typeof setInterval> | undefined

  private constructor(dial: Dial) {
    this.dial = dial
  }

  static async open(dial: Dial, pingMs = PING_EVERY_MS): Promise<Connection> {
    const connection = new Connection(dial)
    connection.#wire = await dial({ onMessage: (text) => connection.#receive(text), onClose: () => connection.close() })
    if (!connection.isClosed) connection.#pinger = setInterval(() => connection.#ping(), pingMs)
    return connection
  }

  /** @throws {CodedError} if the request cannot be sent, in which case it has had no effect */
  start(method: string, params: object): Inbox {
    const inbox = new Inbox(++this.#lastId)
    const text = JSON.stringify({ jsonrpc: '2.0', id: inbox.id, method, params })
    if (text.length * 3 > MAX_MESSAGE_BYTES && new TextEncoder().encode(text).length > MAX_MESSAGE_BYTES)
      throw new CodedError('E_BODY_TOO_LARGE', `the call is over the limit of ${MAX_MESSAGE_BYTES} bytes`, {
        hint: 'send large uploads over HTTP',
      })
    if (this.isClosed) throw new Lost()
    this.#calls.set(inbox.id, inbox)
    this.#wire!.send(text)
    return inbox
  }

  async ask<T>(method: string, params: object): Promise<T> {
    const inbox = this.start(method, params)
    return ((await inbox.next().finally(() => this.cancel(inbox))) as { result: T }).result
  }

  notify(method: string, params: object): void {
    if (!this.isClosed) this.#wire!.send(JSON.stringify({ jsonrpc: '2.0', method, params }))
  }

  /** Does nothing if the call has ended. */
  cancel({ id }: Inbox): void {
    if (this.#calls.delete(id)) this.notify('rpc.cancel', { id })
    if (this.isLeft && this.#calls.size === 0) this.close()
  }

  leave(): void {
    this.isLeft = true
    for (const inbox of this.#calls.values()) {
      if (!inbox.mayBeCut()) continue
      this.cancel(inbox)
      inbox.push({ error: new Lost() })
    }
  }

  get isUsable(): boolean {
    return !this.isClosed && !this.isLeft
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    clearInterval(this.#pinger)
    this.#wire?.close()
    for (const inbox of this.#calls.values()) inbox.push({ error: new Lost() })
    this.#calls.clear()
  }

  #receive(text: string): void {
    this.#silentPings = 0
    try {
      const { id, method, params, result, error } = JSON.parse(text)
      if (method === 'rpc.item') return this.#calls.get(params.id)?.push({ item: params })
      this.#calls.get(id)?.push(error === undefined ? { result } : { error: new NodeError(error.message, error.data) })
      this.#calls.delete(id)
    } catch {
      this.close()
    }
  }

  #ping(): void {
    if (++this.#silentPings > 2) this.close()
    else this.ask('rpc.ping', {}).catch(() => undefined)
  }
}
