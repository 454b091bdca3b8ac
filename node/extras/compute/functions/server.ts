import type { IncomingMessage, ServerResponse } from 'node:http'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import { ownerOf, scopeOfHost } from '../../../mesh/network/index.ts'
import { headerPairs } from '../agents/index.ts'
import { Admission } from './admission.ts'
import type { Reach } from './calls.ts'
import { Exchange } from './exchange.ts'
import { CPU_MS, LIMITS, MAX_BODY_BYTES, type Limits } from './limits.ts'
import type { Program, RequestHead } from './messages.ts'
import { Pool } from './pool.ts'
import { refuse, writeHead } from './response.ts'

const CHECK_MS = 60_000
const [MAX_LINES, MAX_LINE_CHARS] = [30, 1000]

/** A version of a function that is ready to run. */
export type Loaded = Reach

interface Init {
  now(): number
  /** @returns undefined if there is no such function */
  find(name: string): Promise<Loaded> | undefined
  log(name: string, line: string): void
  limits?: Partial<Limits>
}

function headOf(
  { method = 'GET', url = '/', headers, rawHeaders, httpVersionMajor }: IncomingMessage,
  origin: string,
): RequestHead | undefined {
  const path = url.replace(/^https?:\/\/[^/?]*\/?/i, '/')
  const href = path.startsWith('/') ? URL.parse(origin + path)?.href : undefined
  if (href === undefined) return undefined
  const pairs = headerPairs(rawHeaders).filter(
    ([name]) => !name.startsWith(':') && name !== 'cookie' && name !== 'host',
  )
  // HTTP/2 sends each cookie as a header of its own, and Node joins them.
  if (headers.cookie !== undefined) pairs.push(['cookie', headers.cookie])
  pairs.push(['host', new URL(origin).host])
  const isSent = httpVersionMajor > 1 || 'transfer-encoding' in headers || Number(headers['content-length']) > 0
  return { method, url: href, headers: pairs, hasBody: isSent && method !== 'GET' && method !== 'HEAD' }
}

/** Answers the requests for functions, in a node and in `function dev`. */
export class FunctionServer {
  readonly #init: Init
  readonly #limits: Limits
  readonly #pool: Pool
  readonly #admission = new Admission()
  /** The open requests: of the node, of each function and of each visitor. */
  readonly #open = new Map<string, number>()
  #isStopped = false

  constructor(init: Init) {
    this.#init = init
    this.#limits = { ...LIMITS, ...init.limits }
    this.#pool = new Pool(init.now)
  }

  get open(): number {
    return this.#open.get('') ?? 0
  }

  /** It never rejects. @param origin - the function's origin as the visitor sees it */
  async serve(name: string, origin: string, incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    if (this.#admission.isFull) return refuse(outgoing, 503)
    let isGone = false
    outgoing.once('close', () => (isGone = true))
    // A refusal waits too, or its client would return at once.
    await this.#admission.enter()
    if (isGone) return
    const head = headOf(incoming, origin)
    if (head === undefined) return refuse(outgoing, 400)
    if (Number(incoming.headers['content-length']) > MAX_BODY_BYTES) return refuse(outgoing, 413)
    const shares = this.#sharesOf(name, incoming)
    const full = shares.find(([key, max]) => (this.#open.get(key) ?? 0) >= max)
    if (full !== undefined) return refuse(outgoing, full[2])
    this.#count(shares, 1)
    try {
      const loaded = await this.#init.find(name)
      if (isGone) return
      if (loaded === undefined || this.#isStopped) return refuse(outgoing, loaded === undefined ? 404 : 503)
      const asset = loaded.assets?.answer(head.method, new URL(head.url), incoming.headers)
      if (asset !== undefined) {
        writeHead(outgoing, asset, asset.body)
        return void outgoing.end(asset.body)
      }
      const stallMs = this.#limits.stallMs + loaded.program.cpuMs - CPU_MS
      // The gateway would otherwise close the silent connection of a script that is still computing.
      if (loaded.program.cpuMs > CPU_MS) outgoing.setTimeout(stallMs + CPU_MS)
      await new Exchange({
        incoming,
        outgoing,
        reach: loaded,
        limits: { ...this.#limits, stallMs },
        log: (text) => this.#log(name, text),
        start: (onReport) => this.#pool.start(name, loaded.program, head, onReport),
      }).ended
    } catch (error) {
      this.#log(name, `the function cannot run: ${messageOf(error)}`)
      if (!outgoing.headersSent) refuse(outgoing, 503)
    } finally {
      this.#count(shares, -1)
    }
  }

  /** Loads a script without any rights. @throws {CodedError} E_INVALID_INPUT if it could not answer a request */
  async check(name: string, program: Program): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    const error = { code: 'E_FORBIDDEN', message: 'skills and fetch work only while a request is being answered' }
    const run = this.#pool.start(name, program, null, ({ asks, failure, isDone }) => {
      for (const { number } of asks) run.send({ answer: number, error })
      if (failure !== undefined || isDone) resolve(failure)
    })
    const timer = setTimeout(resolve, CHECK_MS, 'it took too long')
    const failure = await promise
    clearTimeout(timer)
    run.end()
    if (failure === undefined) return
    const reason = failure
      .split('\n', 2)
      .map((line) => line.trim())
      .join(' ')
    throw new CodedError('E_INVALID_INPUT', `the script could not be loaded: ${reason.slice(0, MAX_LINE_CHARS)}`, {
      hint: 'correct the script',
    })
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#pool.stop()
  }

  #log(name: string, text: string): void {
    for (const line of text.split('\n', MAX_LINES)) this.#init.log(name, line.slice(0, MAX_LINE_CHARS).toWellFormed())
  }

  #sharesOf(name: string, { socket }: IncomingMessage): [key: string, max: number, status: number][] {
    const { open, openPerFunction, openPerAddress } = this.#limits
    const address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '')
    // A proxy on this machine or network speaks for many visitors.
    const isShared = address === '127.0.0.1' || scopeOfHost(address) !== 'internet'
    return [
      ['', open, 503],
      [`function ${name}`, openPerFunction, 503],
      [`visitor ${ownerOf(address)}`, isShared ? Infinity : openPerAddress, 429],
    ]
  }

  #count(shares: [string, ...number[]][], by: number): void {
    for (const [key] of shares) {
      const count = (this.#open.get(key) ?? 0) + by
      if (count === 0) this.#open.delete(key)
      else this.#open.set(key, count)
    }
  }
}
