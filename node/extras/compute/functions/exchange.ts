import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Http2ServerResponse } from 'node:http2'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { Calls, type Reach } from './calls.ts'
import { MAX_BODY_BYTES, type Limits } from './limits.ts'
import type { Ask, Report } from './messages.ts'
import type { Run } from './pool.ts'
import { refuse, writeHead } from './response.ts'

const CALLS = ['call', 'fetch', 'asset', 'pull', 'drop']

interface Init {
  incoming: IncomingMessage
  outgoing: ServerResponse
  reach: Reach
  limits: Limits
  log(text: string): void
  start(onReport: (report: Report) => void): Run
}

/** Connects one visitor's request with the script that answers it. */
export class Exchange {
  /** Resolves when the script has ended and the response is complete or cut. */
  readonly ended: Promise<unknown>
  readonly #init: Init
  readonly #run: Run
  readonly #stall: NodeJS.Timeout
  readonly #script = Promise.withResolvers<void>()
  readonly #response = Promise.withResolvers<void>()
  #calls: Calls | undefined
  #chunks: AsyncIterator<Uint8Array> | undefined
  #readBytes = 0
  /** What the head has promised and the script has not yet written. */
  #owedBytes: number | undefined
  /** The response takes nothing more from the script. */
  #isClosed = false
  /** Ends the wait of a write, whose callback may never come once the visitor has gone. */
  #onClosed: ((value?: unknown) => void) | undefined

  constructor(init: Init) {
    const { outgoing, limits } = init
    this.#init = init
    // This comes first, so that no timer is left behind if the runner cannot start.
    this.#run = init.start((report) => this.#receive(report))
    this.#stall = setTimeout(() => this.#stop(504, `nothing was sent for ${limits.stallMs / 1000} s`), limits.stallMs)
    const duration = setTimeout(() => this.#stop(504, 'the request was open for too long'), limits.durationMs)
    outgoing.once('close', () => {
      this.#response.resolve()
      if (this.#close()) this.#run.send({ isAborted: true })
    })
    this.ended = Promise.all([this.#script.promise, this.#response.promise]).then(() => {
      clearTimeout(this.#stall)
      clearTimeout(duration)
      // The connection serves the next request only after the rest of this body.
      void this.#chunks?.return?.().then(() => init.incoming.resume())
    })
  }

  #receive({ asks, logs, failure, isFull, isDone }: Report): void {
    for (const text of logs) this.#init.log(text)
    const obstacle = isDone ? undefined : this.#init.reach.obstacle?.()
    if (obstacle !== undefined) return this.#stop(503, `the request was ended, because ${obstacle}`)
    for (const ask of asks) void this.#answer(ask)
    if (failure !== undefined) this.#fail(isFull ? 503 : 500, failure)
    if (!isDone) return
    if (!this.#isClosed) this.#fail(500, 'the script ended without a response')
    this.#calls?.end()
    this.#script.resolve()
  }

  async #answer(ask: Ask): Promise<void> {
    const { op, number: answer } = ask
    try {
      const args: unknown = JSON.parse(ask.args)
      if (op === 'whole' || op === 'close') return this.#finish(ask, args)
      const isCall = CALLS.includes(op)
      const value = await (isCall
        ? (this.#calls ??= new Calls(this.#init.reach)).answer(ask, args)
        : this.#move(ask, args))
      if (value instanceof Uint8Array) this.#run.send({ answer }, value)
      else this.#run.send({ answer, value })
    } catch (error) {
      if (op !== 'read' && !CALLS.includes(op)) return this.#stop(500, `the response is invalid: ${messageOf(error)}`)
      this.#run.send({ answer, error: { code: codeOf(error), message: messageOf(error) } })
    }
  }

  #finish({ op, bytes = new Uint8Array() }: Ask, args: unknown): void {
    const { outgoing } = this.#init
    if (this.#isClosed) return
    if (op === 'whole') writeHead(outgoing, args, bytes)
    else if (!outgoing.headersSent || this.#owedBytes) throw new RangeError('it is incomplete')
    this.#close()
    if (bytes.length > 0 && op === 'whole') outgoing.end(bytes)
    else outgoing.end()
  }

  async #move({ op, bytes = new Uint8Array() }: Ask, args: unknown): Promise<Uint8Array | undefined> {
    const { outgoing } = this.#init
    if (op === 'read') return this.#read()
    if (this.#isClosed) return undefined
    if (op === 'head') {
      this.#owedBytes = writeHead(outgoing, args)
      outgoing.flushHeaders()
    } else {
      if (!outgoing.headersSent) throw new RangeError('it has no status and headers')
      if (this.#owedBytes !== undefined && (this.#owedBytes -= bytes.length) < 0) throw new RangeError('it is too long')
      await new Promise((resolve) => {
        this.#onClosed = resolve
        outgoing.write(bytes, resolve)
      })
    }
    if (!this.#isClosed) this.#stall.refresh()
    return undefined
  }

  async #read(): Promise<Uint8Array | undefined> {
    this.#chunks ??= this.#init.incoming.iterator({ destroyOnReturn: false })
    const { done, value } = await this.#chunks.next()
    if (done === true) return undefined
    if ((this.#readBytes += value.length) > MAX_BODY_BYTES)
      this.#stop(413, 'the body of the request is larger than 16 MiB')
    if (!this.#isClosed) this.#stall.refresh()
    return value
  }

  /** @returns whether the response was still open */
  #close(): boolean {
    if (this.#isClosed) return false
    this.#isClosed = true
    this.#stall.refresh()
    this.#onClosed?.()
    return true
  }

  #fail(status: number, reason: string): void {
    const { outgoing, log } = this.#init
    log(reason)
    if (!this.#close()) return
    if (outgoing.headersSent) this.#cut()
    else refuse(outgoing, status)
  }

  #stop(status: number, reason: string): void {
    if (this.#isClosed && !this.#init.outgoing.writableFinished) this.#cut()
    this.#fail(status, reason)
    this.#run.end()
  }

  /** Ends the response so that no client can take it for complete. */
  #cut(): void {
    const { outgoing } = this.#init
    const { stream } = outgoing as unknown as Partial<Http2ServerResponse>
    if (stream === undefined) outgoing.destroy()
    else stream.destroy(new Error('the response is incomplete'))
    this.#response.resolve()
  }
}
