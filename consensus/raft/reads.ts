import { CodedError } from '../../protocols/shared/errors.ts'
import { keyOf } from '../../protocols/shared/key-of.ts'
import { noQuorum } from './proposals.ts'

interface Waiting {
  readonly deadline: number
  readonly resolve: () => void
  readonly reject: (error: CodedError) => void
  /** An `open` read still needs a read index. An `answered` read waits for that index to be applied. */
  state: 'open' | 'answered' | 'ended'
}

interface Asked {
  waiting: Waiting[]
  readonly askedAt: number
  isRetried: boolean
}

/** The limit on reads in flight. Further reads are refused. */
export const MAX_READS = 8192
/** While a request is this young and unanswered, new reads gather, because each request costs a round of messages. */
const GATHER_MS = 10

/**
 * Linearizable reads with ReadIndex (Raft dissertation §6.4). A read may use the local state once this member has
 * applied every entry that was committed when the read began. Concurrent reads share one request to the leader.
 */
export class Reads {
  readonly #nonce: Uint8Array
  #counter = 0
  #size = 0
  #new: Waiting[] = []
  readonly #asked = new Map<string, Asked>()
  /** The answered reads, with the index that must be applied first. */
  readonly #indexed: { readonly index: number; waiting: Waiting[] }[] = []

  /** @param nonce - must differ at each start, so that a request context is never reused */
  constructor(nonce: Uint8Array) {
    this.#nonce = nonce
  }

  get isEmpty(): boolean {
    return this.#size === 0
  }

  /** @throws CodedError E_CELL_BUSY if too many reads are pending */
  add(deadline: number): Promise<void> {
    if (this.#size >= MAX_READS) {
      throw new CodedError('E_CELL_BUSY', `${MAX_READS} reads are already waiting`, { hint: 'try again in a moment' })
    }
    this.#size += 1
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#new.push({ deadline, resolve, reject, state: 'open' })
    return promise
  }

  /** @returns the context for a new ReadIndex request; undefined if no read needs one yet */
  ask(now: number): Uint8Array | undefined {
    if (this.#new.length === 0) return undefined
    for (const { askedAt, isRetried } of this.#asked.values())
      if (!isRetried && now - askedAt < GATHER_MS) return undefined
    const context = new Uint8Array(this.#nonce.length + 8)
    context.set(this.#nonce)
    new DataView(context.buffer).setBigUint64(this.#nonce.length, BigInt(++this.#counter))
    this.#asked.set(keyOf(context), { waiting: this.#new, askedAt: now, isRetried: false })
    this.#new = []
    return context
  }

  answered(context: Uint8Array, index: number, applied: number): void {
    const asked = this.#asked.get(keyOf(context))
    if (asked === undefined) return
    this.#asked.delete(keyOf(context))
    const waiting = asked.waiting.filter(isOpen)
    for (const one of waiting) one.state = 'answered'
    this.#new = this.#new.filter(isOpen)
    this.#indexed.push({ index, waiting })
    this.applied(applied)
  }

  applied(index: number): void {
    for (let at = this.#indexed.length - 1; at >= 0; at--) {
      const read = this.#indexed[at]!
      if (read.index > index) continue
      this.#indexed.splice(at, 1)
      for (const one of read.waiting) this.#succeed(one)
    }
  }

  /**
   * Repeats unanswered requests under a new context. A leader does not answer until it has committed an entry in its
   * term. A late answer to the first request is still valid.
   */
  retry(now: number, afterMs: number): void {
    for (const asked of this.#asked.values()) {
      if (asked.isRetried || now - asked.askedAt < afterMs) continue
      asked.isRetried = true
      this.#new.push(...asked.waiting.filter(isOpen))
    }
  }

  expire(now: number): void {
    if (this.#new.length + this.#asked.size + this.#indexed.length === 0) return
    this.#new = this.#keepLive(this.#new, now)
    for (const [key, asked] of this.#asked) {
      asked.waiting = this.#keepLive(asked.waiting, now).filter(isOpen)
      if (asked.waiting.length === 0) this.#asked.delete(key)
    }
    for (const read of this.#indexed) read.waiting = this.#keepLive(read.waiting, now)
  }

  failAll(): void {
    this.expire(Infinity)
  }

  #keepLive(waiting: readonly Waiting[], now: number): Waiting[] {
    return waiting.filter((one) => {
      if (one.deadline > now) return true
      this.#fail(one)
      return false
    })
  }

  #succeed(one: Waiting): void {
    one.state = 'ended'
    this.#size -= 1
    one.resolve()
  }

  /** A retried read is in two lists, but must fail only once. */
  #fail(one: Waiting): void {
    if (one.state === 'ended') return
    one.state = 'ended'
    this.#size -= 1
    one.reject(noQuorum('nothing was read'))
  }
}

function isOpen({ state }: Waiting): boolean {
  return state === 'open'
}
