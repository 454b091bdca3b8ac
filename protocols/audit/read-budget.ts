import { MIN_COST_BYTES, READ_BYTES_PER_MINUTE, READ_BYTES_PER_MINUTE_PER_PEER } from './constants.ts'

const ALL = ''

interface Account {
  left: number
  at: number
}

/** Limits the bytes read for each peer and for all peers. A minute's allowance may be used at once, and it refills. */
export class ReadBudget {
  readonly #accounts = new Map<string, Account>()
  readonly #now: () => number

  /** @param now - milliseconds */
  constructor(now: () => number) {
    this.#now = now
  }

  has(peer: string): boolean {
    return this.#account(peer).left > 0 && this.#account(ALL).left > 0
  }

  /** A block's size is known only after it is read, so one block may exceed the budget. */
  spend(peer: string, bytes: number): void {
    const cost = Math.max(bytes, MIN_COST_BYTES)
    this.#account(peer).left -= cost
    this.#account(ALL).left -= cost
  }

  #account(peer: string): Account {
    const now = this.#now()
    const limit = peer === ALL ? READ_BYTES_PER_MINUTE : READ_BYTES_PER_MINUTE_PER_PEER
    const account = this.#accounts.get(peer) ?? { left: limit, at: now }
    account.left = Math.min(limit, account.left + ((now - account.at) * limit) / 60_000)
    account.at = now
    // Only members of the cell get here, so the map stays small.
    this.#accounts.set(peer, account)
    return account
  }
}
