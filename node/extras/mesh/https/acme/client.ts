// The requests of ACME (RFC 8555), with profiles and renewal information (RFC 9773).
import { createPublicKey, hash, sign, type KeyObject } from 'node:crypto'
import { z } from 'zod'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../protocols/shared/pause.ts'
import { readUpTo } from '../../../../../protocols/shared/read-bytes.ts'
import { jsonIn } from '../../../../../protocols/shared/json-in.ts'
import { reasonOf, retryAfterMs, sendRequest, wordsIn } from '../../../../base/http/outgoing.ts'
import { MAX_REASON, outage, problemSchema, Refusal, wordsOf, type Answered } from './problems.ts'

const REQUEST_MS = 30_000
const MAX_ANSWER_BYTES = 262_144
/** An authority may refuse any nonce, and sends a new one when it does. */
const ATTEMPTS = 10
/** A refused request is repeated after a pause up to this length. A longer pause ends the order. */
const MAX_REPEAT_MS = 30_000
/** How long an order waits for one step of the authority's work. */
const MAX_WAIT_MS = 600_000

const directorySchema = z.object({
  newNonce: z.string(),
  newAccount: z.string(),
  newOrder: z.string(),
  renewalInfo: z.string().optional(),
  meta: z
    .object({ termsOfService: z.string().optional(), profiles: z.record(z.string(), z.unknown()).optional() })
    .optional(),
})
const time = z.iso.datetime({ offset: true }).transform(Date.parse)
const renewalSchema = z.object({
  suggestedWindow: z.object({ start: time, end: time }).refine(({ start, end }) => start < end),
})

export interface Answer {
  text: string
  location: string | undefined
  retryAfterMs: number | undefined
}

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')

/** One conversation with an authority. Its methods throw E_ACME_UNREACHABLE or a `Refusal`. */
export class AcmeClient {
  readonly signal: AbortSignal
  readonly #url: URL
  readonly #key: KeyObject
  readonly #jwk: object
  #directory: z.output<typeof directorySchema> | undefined
  #account: string | undefined
  #nonce: string | undefined
  /** The pause that the last answer has asked for, which the next request keeps. */
  #pauseMs = 0

  /** @param key - the account's key, on the curve P-256 */
  constructor(directory: string, key: KeyObject, signal: AbortSignal) {
    const { crv, kty, x, y } = createPublicKey(key).export({ format: 'jwk' })
    this.signal = signal
    this.#url = new URL(directory)
    this.#key = key
    // A thumbprint needs this order (RFC 7638).
    this.#jwk = { crv, kty, x, y }
  }

  keyAuthorization(token: string): string {
    return `${token}.${hash('sha256', JSON.stringify(this.#jwk), 'base64url')}`
  }

  async directory(): Promise<z.output<typeof directorySchema>> {
    return (this.#directory ??= this.read(directorySchema, await this.#send('GET', this.#url.href)))
  }

  /** Creates the account of the key, or finds it. */
  async signIn(email: string | undefined): Promise<void> {
    const contact = email === undefined ? [] : [`mailto:${email}`]
    const { location } = await this.post((await this.directory()).newAccount, { termsOfServiceAgreed: true, contact })
    if (location === undefined) throw outage(this.#url, 'it names no account')
    this.#account = location
  }

  /** @param payload - undefined reads the resource */
  async post(url: string, payload?: object): Promise<Answer> {
    for (let attempt = 1; ; attempt++) {
      if (this.#nonce === undefined) await this.#send('HEAD', (await this.directory()).newNonce)
      const signer = this.#account === undefined ? { jwk: this.#jwk } : { kid: this.#account }
      const parts = {
        protected: encode({ alg: 'ES256', nonce: this.#nonce, url, ...signer }),
        payload: payload === undefined ? '' : encode(payload),
      }
      this.#nonce = undefined
      const signed = Buffer.from(`${parts.protected}.${parts.payload}`)
      const signature = sign('sha256', signed, { key: this.#key, dsaEncoding: 'ieee-p1363' }).toString('base64url')
      try {
        return await this.#send('POST', url, JSON.stringify({ ...parts, signature }))
      } catch (error) {
        const { status, retryAfterMs: pauseMs } = error as Answered
        const isBusy = (status === 429 || status === 503) && pauseMs !== undefined
        const mayRepeat = isBusy || (error instanceof Refusal && error.kind === 'badNonce')
        if (!mayRepeat || (pauseMs ?? 0) > MAX_REPEAT_MS || attempt === ATTEMPTS) throw error
      }
    }
  }

  /** Asks when to renew a certificate. @returns undefined if the authority gives no such advice */
  async renewalWindow(
    id: string,
  ): Promise<{ start: number; end: number; retryAfterMs: number | undefined } | undefined> {
    const { renewalInfo } = await this.directory()
    if (renewalInfo === undefined) return undefined
    const answer = await this.#send('GET', `${renewalInfo.replace(/\/$/, '')}/${id}`)
    return { ...this.read(renewalSchema, answer).suggestedWindow, retryAfterMs: answer.retryAfterMs }
  }

  read<T>(schema: z.ZodType<T>, { text }: Answer): T {
    const { data } = schema.safeParse(jsonIn(text))
    if (data === undefined) throw outage(this.#url, 'its answer is not valid ACME')
    return data
  }

  async #send(method: string, address: string, body?: string): Promise<Answer> {
    if (this.#pauseMs > MAX_WAIT_MS)
      throw Object.assign(outage(this.#url, `it asks for a pause of ${Math.ceil(this.#pauseMs / 1000)} s`), {
        retryAfterMs: this.#pauseMs,
      })
    if (this.#pauseMs > 0) await sleep(this.#pauseMs, this.signal)
    const { response, text } = await this.#exchange(method, address, body).catch((cause: unknown) => {
      this.signal.throwIfAborted()
      throw outage(this.#url, reasonOf(cause), cause)
    })
    const { statusCode = 0, headers } = response
    this.#nonce = headers['replay-nonce']?.toString() ?? this.#nonce
    const answer = { text, location: headers.location, retryAfterMs: retryAfterMs(response) }
    this.#pauseMs = answer.retryAfterMs ?? 0
    if (statusCode < 300) return answer
    const problem = problemSchema.safeParse(jsonIn(text)).data
    const links = [...String(headers['link']).matchAll(/<([^>]*)>\s*;\s*rel="?(?:help|terms-of-service)/g)]
    const said = problem ?? { type: '', detail: '' }
    // A proxy in front of the authority answers in a form of its own.
    if (said.type === '') said.detail ||= wordsIn(text.slice(0, MAX_REASON))
    said.subproblems = [...(said.subproblems ?? []), ...links.map(([, link]) => ({ detail: link! }))]
    const error: CodedError =
      problem === undefined || statusCode >= 500
        ? outage(this.#url, [`its status is ${statusCode}`, wordsOf(said)].filter(Boolean).join(': '))
        : new Refusal('refuses', said)
    throw Object.assign(error, { status: statusCode, retryAfterMs: answer.retryAfterMs })
  }

  async #exchange(method: string, address: string, body: string | undefined) {
    const url = new URL(address)
    if (url.protocol !== 'https:' && url.origin !== this.#url.origin) throw new Error('it names an address without TLS')
    const signal = anySignal([this.signal, AbortSignal.timeout(REQUEST_MS)])
    const headers = body === undefined ? {} : { 'content-type': 'application/jose+json' }
    const response = await sendRequest(url, { method, headers, body, signal })
    const bytes = await readUpTo(response, MAX_ANSWER_BYTES)
    if (bytes.length > MAX_ANSWER_BYTES) throw new Error('its answer is too long')
    return { response, text: bytes.toString() }
  }
}
