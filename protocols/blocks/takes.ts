import type { CID } from 'multiformats/cid'
import { keyOf } from '../shared/key-of.ts'
import type { Answer, Request } from './codec.ts'
import { MAX_TAKES } from './constants.ts'

type Take = Extract<Request, { type: 'take' }>

/** The blocks of a push that the member was told to take from other members, until it answers. */
export class Takes {
  readonly #send: (request: Take) => void
  readonly #open = new Map<string, (isTaken: boolean) => void>()
  /** The takes of one turn of the event loop share a frame for each source. */
  readonly #unsent = new Map<string, Take>()
  #isEnded = false

  constructor(send: (request: Take) => void) {
    this.#send = send
  }

  /** @returns whether the member has stored the block */
  async add(cid: CID, from: string): Promise<boolean> {
    const key = keyOf(cid.bytes)
    if (this.#isEnded || this.#open.size >= MAX_TAKES || this.#open.has(key)) return false
    if (this.#unsent.size === 0) setImmediate(() => this.#flush())
    this.#unsent.getOrInsert(from, { type: 'take', from, cids: [] }).cids.push(cid.bytes)
    return new Promise((resolve) => this.#open.set(key, resolve))
  }

  answer({ cids, absent }: Extract<Answer, { type: 'taken' }>): void {
    for (const cid of cids) this.#settle(keyOf(cid), true)
    for (const cid of absent) this.#settle(keyOf(cid), false)
  }

  end(): void {
    this.#isEnded = true
    this.#unsent.clear()
    for (const key of this.#open.keys()) this.#settle(key, false)
  }

  #settle(key: string, isTaken: boolean): void {
    this.#open.get(key)?.(isTaken)
    this.#open.delete(key)
  }

  #flush(): void {
    for (const request of this.#unsent.values()) this.#send(request)
    this.#unsent.clear()
  }
}
