import { z } from 'zod'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import type { Sublevel } from '../../../../base/storage/sublevel.ts'
import { Certificate, type ManagedCertificate } from '../certificate.ts'
import { Refusal, type Answered } from './problems.ts'
import { hasCome, LONGEST_PAUSE_MS, pauseAfterFailuresMs, renewalTime, usualPauseMs } from './timing.ts'

const MIN_ASK_MS = 60_000
/** A rate limit may concern one host alone, so it holds up the others for no longer than this. */
const MAX_SHARED_LIMIT_MS = 3_600_000
const INTERRUPTED = { message: 'the last order was interrupted', hint: `run ${kairos('https renew')}` }

const recordSchema = z.object({
  identity: z.object({ cert: z.string(), key: z.string() }).optional(),
  /** Orders that have begun since the last success. */
  failures: z.number().default(0),
  problem: z.object({ message: z.string(), hint: z.string() }).optional(),
  /** The node places no order by itself before this time. */
  restUntil: z.number().default(0),
  /** The authority has asked for no request at all before this time. */
  quietUntil: z.number().optional(),
  window: z.object({ start: z.number(), end: z.number() }).optional(),
  share: z.number().default(0),
  /** When to ask for the window again. */
  askAt: z.number().default(0),
})
type Stored = z.output<typeof recordSchema>

export interface RenewalInit {
  hosts: readonly string[]
  store: Pick<Sublevel, 'get' | 'put'>
  key: string
  now(): number
  order(replaces: Certificate | undefined, signal: AbortSignal): Promise<Certificate>
  askWindow(
    certificate: Certificate,
    signal: AbortSignal,
  ): Promise<{ start: number; end: number; retryAfterMs: number | undefined } | undefined>
  onChange(): void
}

/** Keeps one certificate valid. The caller must not let two of its methods run at once. */
export class Renewal implements ManagedCertificate {
  readonly source = 'acme'
  readonly name: string
  readonly hosts: readonly string[]
  certificate: Certificate | undefined
  readonly #init: RenewalInit
  #record: Stored
  /** While an order is under way, people still see how the one before it ended. */
  #shown: Stored | undefined
  /** Time does not end the last refusal. A restart does, because the configuration may have changed. */
  #isRefused = false

  static async open(init: RenewalInit): Promise<Renewal> {
    const stored = await init.store.get(init.key)
    return new Renewal(init, recordSchema.parse(stored === undefined ? {} : JSON.parse(Buffer.from(stored).toString())))
  }

  private constructor(init: RenewalInit, record: Stored) {
    this.name = init.hosts[0]!
    this.hosts = init.hosts
    this.certificate = record.identity && new Certificate(record.identity)
    this.#init = init
    this.#record = record
  }

  get problem(): ManagedCertificate['problem'] {
    return (this.#shown ?? this.#record).problem
  }

  get failures(): number {
    return (this.#shown ?? this.#record).failures
  }

  get nextOrderAt(): number | undefined {
    return this.#isRefused ? undefined : Math.max(this.#dueAt(), (this.#shown ?? this.#record).restUntil)
  }

  get isQuiet(): boolean {
    return !hasCome(this.#record.quietUntil ?? 0, this.#init.now())
  }

  /** Whether the certificate is missing or due, or its last order has failed. */
  get isWanted(): boolean {
    return this.#record.failures > 0 || this.#init.now() >= this.#dueAt()
  }

  /** Does what is due. */
  async tend(signal: AbortSignal): Promise<void> {
    const { now } = this.#init
    const { certificate } = this
    if (certificate !== undefined && now() < certificate.notAfter && hasCome(this.#record.askAt, now()))
      await this.#ask(certificate, signal)
    if (this.#isRefused || this.isQuiet) return
    if (this.isWanted && hasCome(this.#record.restUntil, now())) await this.order(signal)
  }

  /** Orders a certificate now. */
  async order(signal: AbortSignal): Promise<void> {
    const { now, order, onChange } = this.#init
    const failures = this.#record.failures + 1
    const fail = (problem: Stored['problem'], error: Answered = {}): Promise<void> => {
      const restUntil = now() + pauseAfterFailuresMs(failures, this.certificate, error.retryAfterMs)
      this.#isRefused = error instanceof Refusal && error.isFinal && (error as Answered).retryAfterMs === undefined
      return this.#save({ ...this.#record, failures, problem, restUntil, quietUntil: this.#quietAfter(error) })
    }
    this.#shown = this.#record
    try {
      // The attempt counts before it begins, so a node that keeps crashing does not use up the authority's limits.
      await fail(INTERRUPTED)
      const certificate = await order(this.certificate, signal)
      // Without this rest, a clock that is far ahead would order one certificate after another.
      const restUntil = now() + usualPauseMs(certificate)
      await this.#save({ identity: certificate.identity, failures: 0, restUntil, share: Math.random(), askAt: 0 })
      this.certificate = certificate
      onChange()
    } catch (error) {
      const hint = (error instanceof CodedError && error.hint) || INTERRUPTED.hint
      if (!signal.aborted) await fail({ message: messageOf(error), hint }, error as Answered)
      throw error
    } finally {
      this.#shown = undefined
    }
  }

  #quietAfter({ status, retryAfterMs = 0 }: Answered): number {
    const longestMs = status === 429 ? MAX_SHARED_LIMIT_MS : LONGEST_PAUSE_MS
    return retryAfterMs === 0 ? 0 : this.#init.now() + Math.min(retryAfterMs, longestMs)
  }

  #dueAt(): number {
    const { window, share } = this.#record
    return this.certificate === undefined ? 0 : renewalTime(this.certificate, window, share)
  }

  /** The window is only advice, so the last one stays if the authority does not answer. */
  async #ask(certificate: Certificate, signal: AbortSignal): Promise<void> {
    let quietUntil = 0
    const answer = await this.#init
      .askWindow(certificate, signal)
      .catch(
        (error: Answered) =>
          void (quietUntil = Math.min(this.#quietAfter(error), this.#init.now() + usualPauseMs(certificate))),
      )
    signal.throwIfAborted()
    const pauseMs = Math.min(Math.max(answer?.retryAfterMs ?? Infinity, MIN_ASK_MS), usualPauseMs(certificate))
    const window = answer === undefined ? this.#record.window : { start: answer.start, end: answer.end }
    await this.#save({ ...this.#record, window, quietUntil, askAt: this.#init.now() + pauseMs })
  }

  async #save(record: Stored): Promise<void> {
    await this.#init.store.put(this.#init.key, Buffer.from(JSON.stringify(record)))
    this.#record = record
  }
}
