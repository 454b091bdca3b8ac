import { Readable } from 'node:stream'
import { z } from 'zod'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { decoded, type Fetcher, type Skills } from '../agents/index.ts'
import type { Assets } from './assets.ts'
import type { Ask, Program } from './messages.ts'

const AT_ONCE = 6
const MAX_UNREAD = 64

const skillCall = z.object({ skill: z.string().max(128), params: z.record(z.string(), z.unknown()) })
const outbound = z.object({
  url: z.string().max(16_384),
  method: z.string().max(32),
  headers: z.record(z.string(), z.string()),
  redirect: z.enum(['follow', 'manual', 'error']),
})

/** What one version of a function may reach. */
export interface Reach {
  program: Program
  caller: Caller
  perform: Skills['perform']
  fetcher: Fetcher
  assets?: Assets | undefined
  /** Says why the version must stop, even in an open request. */
  obstacle?(): string | undefined
}

/** The skills that one request uses, and the requests that it sends out. All of them end with it. */
export class Calls {
  readonly #reach: Reach
  readonly #ended = new AbortController()
  readonly #turns = new Semaphore(AT_ONCE)
  /** By the number of the ask that began them. */
  readonly #fetches = new Map<unknown, { aborter: AbortController; chunks?: AsyncIterator<Uint8Array> }>()

  constructor(reach: Reach) {
    this.#reach = reach
  }

  async answer({ op, number, bytes }: Ask, args: unknown): Promise<unknown> {
    const { signal } = this.#ended
    if (op === 'call') return this.#turns.run(() => this.#reach.perform(skillCall.parse(args), signal), signal)
    if (op === 'fetch') return this.#fetch(number, args, bytes)
    if (op === 'asset') return this.#asset(number, args)
    if (op === 'drop') return this.#drop(args)
    const chunks = this.#fetches.get(args)?.chunks
    if (chunks === undefined) throw new CodedError('E_FETCH_FAILED', 'the response can no longer be read')
    const { done, value } = await chunks.next()
    if (done === true) this.#fetches.delete(args)
    return value
  }

  end(): void {
    this.#ended.abort()
    for (const number of this.#fetches.keys()) this.#drop(number)
  }

  async #fetch(number: number, args: unknown, bytes: Uint8Array | undefined): Promise<object> {
    const { fetcher, caller, program } = this.#reach
    const request = { ...outbound.parse(args), body: bytes }
    const aborter = new AbortController()
    this.#drop(number)
    this.#fetches.set(number, { aborter })
    try {
      const fetched = await this.#turns.run(() => fetcher.fetch(caller, request, aborter.signal), aborter.signal)
      aborter.signal.throwIfAborted()
      const hasBody = request.method !== 'HEAD' && ![204, 205, 304].includes(fetched.status)
      const { body, ...head } = { ...fetched, ...(hasBody && program.decodes && decoded(fetched)) }
      if (hasBody) this.#fetches.set(number, { aborter, chunks: body[Symbol.asyncIterator]() })
      else {
        this.#fetches.delete(number)
        fetched.body.resume()
      }
      this.#limitUnread()
      return { ...head, hasBody }
    } catch (error) {
      this.#drop(number)
      throw error
    }
  }

  #asset(number: number, args: unknown): object {
    const { url, method, headers } = outbound.parse(args)
    const found = this.#reach.assets?.answer(method, new URL(url), headers)
    if (found === undefined) return { url, status: 404, headers: [], hasBody: false }
    const { body, ...head } = found
    const hasBody = method === 'GET' && head.status < 300
    this.#drop(number)
    const chunks = Readable.from([body])[Symbol.asyncIterator]()
    if (hasBody) this.#fetches.set(number, { aborter: new AbortController(), chunks })
    this.#limitUnread()
    return { ...head, url, hasBody }
  }

  #limitUnread(): void {
    const unread = [...this.#fetches].filter(([, { chunks }]) => chunks !== undefined)
    if (unread.length > MAX_UNREAD) this.#drop(unread[0]![0])
  }

  #drop(number: unknown): void {
    this.#fetches.get(number)?.aborter.abort()
    this.#fetches.delete(number)
  }
}
