import type { IncomingMessage } from 'node:http'
import { z } from 'zod'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { reasonOf, retryAfterMs, sendRequest } from '../../../base/http/outgoing.ts'
import { parseJson } from './manifest.ts'

export const DEFAULT_HUB = 'https://huggingface.co'
const ANSWER_TIMEOUT_MS = 60_000
const MAX_INFO_BYTES = 16 * 1_048_576
const MAX_REDIRECTS = 5
/** Hugging Face counts requests in windows of five minutes. */
const MAX_WAIT_MS = 600_000
const MAX_WAITS = 5

const info = z.object({
  sha: z.string().regex(/^[0-9a-f]{40}$/),
  gated: z.unknown().optional(),
  private: z.boolean().nullish(),
  pipeline_tag: z.string().nullish(),
  cardData: z.object({ license: z.unknown().optional() }).nullish(),
  siblings: z.array(
    z.object({
      rfilename: z.string(),
      size: z.int().min(0).nullish(),
      blobId: z.string().nullish(),
      lfs: z.object({ sha256: z.string() }).nullish(),
    }),
  ),
})
export type HubInfo = z.output<typeof info>

export interface HubFile {
  path: string
  size: number
  sha256: string | undefined
  /** Git's hash of a file that is not in Git LFS. */
  blobId: string | undefined
}

/** The hub limits the rate of requests, and waiting has not helped or would take too long. */
export class RateLimited extends CodedError {
  constructor(host: string, waitMs: number | undefined) {
    const when = waitMs === undefined ? 'later' : `in ${Math.ceil(waitMs / 1000)} s`
    super('E_HUB', `the hub at ${host} has reached its rate limit, and asks to try again ${when}`, {
      hint: 'the same command continues the download where it stopped; with HF_TOKEN, the limit is higher',
    })
  }
}

type Wait = (ms: number, signal: AbortSignal) => Promise<void>

interface Ask {
  method: 'GET' | 'HEAD'
  path: string
  headers?: Record<string, string>
  /** Names the request in errors. */
  what: string
}

/** One repository on Hugging Face, or on a mirror with the same API. */
export class Hub {
  readonly #endpoint: URL
  readonly #token: string | undefined
  readonly #repository: string
  readonly #wait: Wait

  constructor(endpoint: string, token: string | undefined, repository: string, wait: Wait) {
    if (!/^https?:\/\//.test(endpoint) || !URL.canParse(endpoint))
      throw new CodedError('E_INVALID_INPUT', 'HF_ENDPOINT is not an http or https URL')
    if (token !== undefined && !/^[\x21-\x7e]+$/.test(token))
      throw new CodedError('E_INVALID_INPUT', 'HF_TOKEN contains spaces or other invalid characters')
    this.#endpoint = new URL(endpoint.replace(/\/*$/, '/'))
    this.#token = token
    this.#repository = repository
    this.#wait = wait
  }

  /** Resolves a branch or a tag to a commit, and lists its files. */
  async info(revision: string, signal: AbortSignal): Promise<HubInfo> {
    const path = `api/models/${this.#repository}/revision/${encodeURIComponent(revision)}?blobs=true`
    const { chunks } = await this.#ask({ method: 'GET', path, what: `the revision ${revision}` }, signal)
    return (
      info.safeParse(parseJson(await readUpTo(chunks, MAX_INFO_BYTES))).data ??
      Promise.reject(this.#failed('did not describe the model'))
    )
  }

  /** Finds the size and the hash of a file. Mirrors often give them only in the headers of the file itself. */
  async file({ sha, siblings }: HubInfo, path: string, signal: AbortSignal): Promise<HubFile> {
    const { size, lfs, blobId } = siblings.find(({ rfilename }) => rfilename === path)!
    if (typeof size === 'number') return { path, size, sha256: lfs?.sha256, blobId: (!lfs && blobId) || undefined }
    const { response, linked } = await this.#ask({ method: 'HEAD', path: this.#pathOf(sha, path), what: path }, signal)
    const length = Number(response.resume().headers['content-length'] ?? Number.NaN)
    if (!Number.isSafeInteger(length)) throw this.#failed(`did not give the size of ${path}`)
    const hash = /^"([0-9a-f]{40}|[0-9a-f]{64})"$/.exec(linked ?? '')?.[1]
    return {
      path,
      size: length,
      sha256: hash?.length === 64 ? hash : undefined,
      blobId: hash?.length === 40 ? hash : undefined,
    }
  }

  /** Yields the bytes of a file from an offset, also if the server ignores ranges. */
  async *download(commit: string, path: string, offset: number, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const headers = offset === 0 ? {} : { range: `bytes=${offset}-` }
    const ask = { method: 'GET' as const, path: this.#pathOf(commit, path), headers, what: path }
    const { response, chunks } = await this.#ask(ask, signal)
    const from =
      response.statusCode === 206 ? Number(/^bytes (\d+)-/.exec(response.headers['content-range'] ?? '')?.[1]) : 0
    let skip = offset - from
    for await (const chunk of chunks) {
      if (!(skip >= 0)) throw this.#failed(`sent the wrong range of ${path}`)
      if (chunk.length > skip) yield chunk.subarray(skip)
      skip = Math.max(0, skip - chunk.length)
    }
  }

  #pathOf(commit: string, path: string): string {
    return `${this.#repository}/resolve/${commit}/${path.split('/').map(encodeURIComponent).join('/')}`
  }

  /** Repeats a request after the pause that the hub asks for. @returns an answer of success */
  async #ask(ask: Ask, signal: AbortSignal) {
    for (let waits = 0; ; waits++) {
      const answer = await this.#askOnce(ask, signal)
      const { statusCode: status = 0 } = answer.response
      if (status < 300) return answer
      const askedMs = retryAfterMs(answer.response)
      if (status !== 429 && (status !== 503 || askedMs === undefined)) throw this.#refusal(status, ask.what)
      const waitMs = Math.ceil(askedMs ?? backoffMs(waits, 1000, Infinity))
      if (waits >= MAX_WAITS || waitMs > MAX_WAIT_MS) throw new RateLimited(this.#endpoint.host, askedMs)
      await this.#wait(waitMs, signal)
    }
  }

  /** The timeout applies only while the node waits for the hub's bytes. */
  async #askOnce(ask: Ask, signal: AbortSignal) {
    const stalled = new AbortController()
    const within = async <T>(work: Promise<T>): Promise<T> => {
      const timer = setTimeout(() => stalled.abort(this.#failed('sent nothing for a minute')), ANSWER_TIMEOUT_MS)
      try {
        return await work
      } catch (error) {
        signal.throwIfAborted()
        stalled.signal.throwIfAborted()
        throw error instanceof CodedError ? error : this.#failed(`interrupted its answer (${reasonOf(error)})`)
      } finally {
        clearTimeout(timer)
      }
    }
    const { response, linked } = await within(this.#follow(ask, anySignal([signal, stalled.signal])))
    async function* chunks(): AsyncIterable<Uint8Array> {
      const reader = response[Symbol.asyncIterator]()
      try {
        for (let next; !(next = await within(reader.next())).done;) yield next.value as Uint8Array
      } finally {
        response.destroy()
      }
    }
    return { response, linked, chunks: chunks() }
  }

  /** Follows redirects, and sends the token only to the hub itself. `linked` is the hash that the hub states. */
  async #follow(
    { method, path, headers: given }: Ask,
    signal: AbortSignal,
  ): Promise<{ response: IncomingMessage; linked: string | undefined }> {
    let url = new URL(path, this.#endpoint)
    let linked: string | undefined
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const isOwn = url.origin === this.#endpoint.origin
      const headers = {
        ...given,
        'accept-encoding': 'identity',
        ...(isOwn && this.#token !== undefined && { authorization: `Bearer ${this.#token}` }),
      }
      const response = await sendRequest(url, { method, headers, signal }).catch((error: unknown) => {
        throw this.#failed(`cannot be reached (${reasonOf(error)})`)
      })
      const { statusCode = 0, headers: stated } = response
      linked ??= stated['x-linked-etag']?.toString()
      // A mirror states the hash as its ETag. That of a storage service to which the hub redirects means something else.
      if (statusCode < 300) return { response, linked: linked ?? (isOwn ? stated.etag : undefined) }
      response.destroy()
      if (statusCode >= 400 || stated.location === undefined) return { response, linked }
      if (!URL.canParse(stated.location, url.href)) break
      url = new URL(stated.location, url)
      if (url.protocol !== 'https:' && url.protocol !== this.#endpoint.protocol) break
    }
    throw this.#failed('redirects in a loop, or to an invalid or insecure address')
  }

  #refusal(status: number, what: string): CodedError {
    const { host } = this.#endpoint
    if (status === 401 || status === 403)
      return new CodedError(
        'E_MODEL_GATED',
        `${host} refuses ${this.#repository}: it is gated, private or does not exist`,
        {
          hint: 'check the name; for a gated model, accept its terms on the hub and set HF_TOKEN',
        },
      )
    if (status !== 404) return this.#failed(`answered ${status} for ${what}`)
    return new CodedError('E_NO_MODEL', `${host} does not have ${what} of ${this.#repository}`, {
      hint: 'check the name, which has the form OWNER/MODEL, and --revision',
    })
  }

  #failed(problem: string): CodedError {
    return new CodedError('E_HUB', `the hub at ${this.#endpoint.host} ${problem}`, {
      hint: 'check the network and HF_ENDPOINT; the same command continues the download where it stopped',
    })
  }
}
