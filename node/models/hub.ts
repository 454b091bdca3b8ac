import { z } from 'zod'
import { CodedError, messageOf } from '../../protocols/shared/errors.ts'
import { parseJson } from './manifest.ts'

export const DEFAULT_HUB = 'https://huggingface.co'
const ANSWER_TIMEOUT_MS = 60_000
const MAX_INFO_BYTES = 16 * 1_048_576
const MAX_REDIRECTS = 5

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

/** One repository on Hugging Face, or on a mirror with the same API. */
export class Hub {
  readonly #endpoint: URL
  readonly #token: string | undefined
  readonly #repository: string

  constructor(endpoint: string, token: string | undefined, repository: string) {
    if (!/^https?:\/\//.test(endpoint) || !URL.canParse(endpoint))
      throw new CodedError('E_INVALID_INPUT', 'HF_ENDPOINT is not an http or https URL')
    if (token !== undefined && !/^[\x21-\x7e]+$/.test(token))
      throw new CodedError('E_INVALID_INPUT', 'HF_TOKEN has spaces or other characters that no token has')
    this.#endpoint = new URL(endpoint.replace(/\/*$/, '/'))
    this.#token = token
    this.#repository = repository
  }

  /** Resolves a branch or a tag to a commit, and lists its files. */
  async info(revision: string, signal: AbortSignal): Promise<HubInfo> {
    const path = `api/models/${this.#repository}/revision/${encodeURIComponent(revision)}?blobs=true`
    const chunks: Uint8Array[] = []
    let length = 0
    for await (const chunk of (await this.#get(path, {}, `the revision ${revision}`, signal)).chunks) {
      if ((length += chunk.length) > MAX_INFO_BYTES) break
      chunks.push(chunk)
    }
    return (
      info.safeParse(parseJson(Buffer.concat(chunks))).data ??
      Promise.reject(this.#failed('did not describe the model'))
    )
  }

  /** Finds the size and the hash of a file. Mirrors often give them only in the headers of the file itself. */
  async file({ sha, siblings }: HubInfo, path: string, signal: AbortSignal): Promise<HubFile> {
    const { size, lfs, blobId } = siblings.find(({ rfilename }) => rfilename === path)!
    if (typeof size === 'number') return { path, size, sha256: lfs?.sha256, blobId: (!lfs && blobId) || undefined }
    const patience = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_TIMEOUT_MS)])
    const { response, linked } = await this.#fetch(this.#pathOf(sha, path), 'HEAD', {}, path, patience)
    const length = Number(response.headers.get('content-length') ?? Number.NaN)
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
    const range = offset === 0 ? {} : { range: `bytes=${offset}-` }
    const { response, chunks } = await this.#get(this.#pathOf(commit, path), range, path, signal)
    const from =
      response.status === 206 ? Number(/^bytes (\d+)-/.exec(response.headers.get('content-range') ?? '')?.[1]) : 0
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

  /** The timeout applies only while the node waits for the hub. */
  async #get(path: string, headers: Record<string, string>, what: string, signal: AbortSignal) {
    const stalled = new AbortController()
    const within = async <T>(work: Promise<T>): Promise<T> => {
      const timer = setTimeout(() => stalled.abort(this.#failed('sent nothing for a minute')), ANSWER_TIMEOUT_MS)
      try {
        return await work
      } catch (error) {
        signal.throwIfAborted()
        throw error instanceof CodedError ? error : this.#failed(`broke off its answer (${reasonOf(error)})`)
      } finally {
        clearTimeout(timer)
      }
    }
    const { response } = await within(
      this.#fetch(path, 'GET', headers, what, AbortSignal.any([signal, stalled.signal])),
    )
    async function* chunks(): AsyncIterable<Uint8Array> {
      const reader = response.body?.getReader()
      try {
        for (let next; reader && !(next = await within(reader.read())).done;) yield next.value as Uint8Array
      } finally {
        stalled.abort()
      }
    }
    return { response, chunks: chunks() }
  }

  /** Follows redirects, and sends the token only to the hub itself. `linked` is the hash that the hub states. */
  async #fetch(path: string, method: string, given: Record<string, string>, what: string, signal: AbortSignal) {
    let url = new URL(path, this.#endpoint)
    let linked: string | null = null
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const isOwn = url.origin === this.#endpoint.origin && this.#token !== undefined
      const headers = {
        ...given,
        'accept-encoding': 'identity',
        ...(isOwn && { authorization: `Bearer ${this.#token}` }),
      }
      const response = await fetch(url, { method, headers, signal, redirect: 'manual' }).catch((error: unknown) => {
        throw error instanceof CodedError ? error : this.#failed(`cannot be reached (${reasonOf(error)})`)
      })
      linked ??= response.headers.get('x-linked-etag')
      // A mirror states the hash as its ETag. That of a storage service to which the hub redirects means something else.
      if (response.ok && url.origin === this.#endpoint.origin) linked ??= response.headers.get('etag')
      if (response.ok) return { response, linked }
      await response.body?.cancel()
      const location = response.headers.get('location')
      if (response.status >= 400 || location === null) throw this.#refusal(response.status, what)
      if (!URL.canParse(location, url.href)) break
      url = new URL(location, url)
      if (url.protocol !== 'https:' && url.protocol !== this.#endpoint.protocol) break
    }
    throw this.#failed('redirects in a circle, or to an invalid or insecure address')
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

function reasonOf(error: unknown): string {
  return messageOf((error instanceof Error && error.cause) || error)
}
