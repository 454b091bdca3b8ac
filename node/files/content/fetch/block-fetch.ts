import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { BlocksClient } from '../../../../protocols/blocks/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { ASK_CHECK_MS, IDLE_HEDGE_MS, PEER_SILENCE_MS, REASK_MS, SILENT_HEDGE_MS } from '../constants.ts'
import type { FetchProblem } from './fetch-problem.ts'
import type { Holder, Holders } from './holders.ts'

export interface BlockFetchInit {
  cid: CID
  holders: Holders
  client: BlocksClient
  signal: AbortSignal
  put(bytes: Uint8Array): Promise<void>
  /** Gets the block from anyone. @throws when nobody sends it in time */
  search(signal: AbortSignal): Promise<Uint8Array>
  /** Returns the connected peers, which are asked in turn while a search takes long. */
  listPeers(): PeerId[]
  onProblem(code: FetchProblem['code'], message: string): void
  /** The block has not come yet, but a holder that was asked for it is sending. */
  onBusy?: (() => void) | undefined
}

const MAX_GUESSES = 64

type Outcome = { bytes: Uint8Array } | { failed: unknown } | 'nothing'

interface Ask {
  readonly outcome: Promise<Outcome>
  readonly sinceMs: number
  readonly holder: Holder | undefined
  readonly cancel: AbortController
}

/**
 * Fetches one block from the first peer that sends it. It asks the least busy holder first. If that one lacks the
 * block, fails or is silent, it asks the next, and finally everybody, so a slow peer's wants move to others. The
 * remaining requests are cancelled once the block arrives.
 *
 * A search cannot tell a block that arrives slowly from one that nobody has, and starts it again and again. A search that takes
 * long therefore also asks each peer directly, and ends as soon as one of them is sending.
 */
export class BlockFetch {
  readonly #init: BlockFetchInit
  readonly #asks = new Set<Ask>()
  readonly #tried = new Set<Holder>()
  readonly #guessed = new Set<string>()
  #search: Ask | undefined
  #isEnded = false
  #failure: unknown

  constructor(init: BlockFetchInit) {
    this.#init = init
  }

  /** @throws what `put` or `search` throws, the signal's reason */
  async run(): Promise<Uint8Array> {
    const { signal } = this.#init
    // One listener, not an AbortSignal.any for each ask: those cost more than a small block does.
    const cancel = (): void => this.#cancelAll()
    signal.addEventListener('abort', cancel)
    try {
      for (;;) {
        signal.throwIfAborted()
        this.#askMore()
        if (this.#asks.size === 0) throw this.#failure
        const outcome = await this.#next()
        if (outcome === undefined && this.#isAnySending()) this.#noteSending()
        if (typeof outcome !== 'object') continue
        if ('bytes' in outcome) return outcome.bytes
        this.#failure = outcome.failed
      }
    } finally {
      signal.removeEventListener('abort', cancel)
      this.#isEnded = true
      this.#cancelAll()
    }
  }

  #noteSending(): void {
    this.#init.onBusy?.()
    this.#search?.cancel.abort()
    this.#search = undefined
  }

  #cancelAll(): void {
    for (const { cancel } of this.#asks) cancel.abort(this.#init.signal.reason)
  }

  #askMore(): void {
    this.#giveUpSilent()
    const isSilent = this.#isAllSilent()
    const holder = this.#init.holders.next(this.#tried, (other) => isSilent || this.#isIdle(other))
    if (holder !== undefined && (isSilent || this.#isOld())) this.#ask(holder)
    else if (isSilent) this.#lookAround()
  }

  #guess(search: Ask): void {
    if (performance.now() - search.sinceMs < REASK_MS || this.#guessed.size >= MAX_GUESSES) return
    const asked = [...this.#asks].map(({ holder }) => `${holder?.peer}`)
    const peer = this.#init.listPeers().find((one) => !this.#guessed.has(`${one}`) && !asked.includes(`${one}`))
    if (peer === undefined) return
    this.#guessed.add(`${peer}`)
    this.#ask({ peer, isMute: false }, true)
  }

  /** True without any asks. A search is silent by nature. */
  #isAllSilent(): boolean {
    const { client } = this.#init
    return [...this.#asks].every(
      ({ holder }) => holder === undefined || client.silentMs(holder.peer) >= SILENT_HEDGE_MS,
    )
  }

  /** An ask begins with no silence, so only one that is older than the silence shows that bytes have come. */
  #isAnySending(): boolean {
    const { client } = this.#init
    return [...this.#asks].some(({ holder, sinceMs }) => {
      const silentMs = holder && client.pending(holder.peer) > 0 ? client.silentMs(holder.peer) : Infinity
      return silentMs < SILENT_HEDGE_MS && silentMs + ASK_CHECK_MS < performance.now() - sinceMs
    })
  }

  #isOld(): boolean {
    return [...this.#asks].every(({ sinceMs }) => performance.now() - sinceMs >= IDLE_HEDGE_MS)
  }

  #isIdle({ peer }: Holder): boolean {
    return this.#init.client.pending(peer) === 0
  }

  #giveUpSilent(): void {
    for (const { holder, cancel } of this.#asks) {
      if (holder !== undefined && this.#init.client.silentMs(holder.peer) >= PEER_SILENCE_MS) cancel.abort()
    }
  }

  async #next(): Promise<Outcome | undefined> {
    let timer: NodeJS.Timeout | undefined
    const tick = new Promise<undefined>((resolve) => {
      timer = setTimeout(resolve, ASK_CHECK_MS, undefined)
    })
    try {
      return await Promise.race([tick, ...[...this.#asks].map(({ outcome }) => outcome)])
    } finally {
      clearTimeout(timer)
    }
  }

  /** Starts synchronously, so that the next block of the same turn sees which peer this one has asked. */
  #start(holder: Holder | undefined, work: (signal: AbortSignal) => Promise<Outcome>): Ask {
    const cancel = new AbortController()
    const { promise, resolve, reject } = Promise.withResolvers<Outcome>()
    promise.catch(() => {})
    const ask: Ask = { sinceMs: performance.now(), holder, cancel, outcome: promise }
    this.#asks.add(ask)
    work(cancel.signal)
      .finally(() => this.#asks.delete(ask))
      .then(resolve, reject)
    return ask
  }

  #ask(holder: Holder, isGuess = false): void {
    this.#tried.add(holder)
    const { cid, client, put, holders } = this.#init
    this.#start(holder, async (signal) => {
      let ours: { error: unknown } | undefined
      const take = async (bytes: Uint8Array): Promise<void> => {
        await put(bytes).catch((error: unknown) => {
          ours = { error }
          throw error
        })
      }
      try {
        const bytes = await client.want(holder.peer, cid, { take, signal })
        if (isGuess && bytes !== undefined) holders.add(holder.peer)
        return bytes === undefined ? 'nothing' : { bytes }
      } catch (error) {
        // This is a local error of the disk or the quota, so no other peer would help.
        if (ours !== undefined) throw ours.error
        if (this.#isEnded || this.#init.signal.aborted) throw error
        if (!isGuess) this.#blame(holder, error)
        return 'nothing'
      }
    })
  }

  #blame(holder: Holder, error: unknown): void {
    const { holders, onProblem } = this.#init
    const code = codeOf(error)
    if (code === 'E_BLOCKS_UNSUPPORTED') holder.isMute = true
    else if (code === 'E_BLOCKS_DIAL') onProblem('dial_failed', messageOf(error))
    else onProblem('stalled', error instanceof CodedError ? messageOf(error) : silence(holder.peer))
    if (code === 'E_BLOCKS_WRONG') holders.remove(holder.peer)
  }

  /** Asks everybody. An operation runs one search at a time, and asks the peer that it finds first. */
  #lookAround(): void {
    if (this.#search !== undefined && this.#asks.has(this.#search)) return this.#guess(this.#search)
    if ([...this.#asks].some(({ holder }) => holder === undefined)) return
    const { holders, search } = this.#init
    const other = holders.search
    if (other !== undefined) {
      this.#start(undefined, async () => {
        await other
        return 'nothing'
      })
    } else if (this.#search === undefined) {
      this.#search = this.#start(undefined, async (signal) => {
        try {
          return { bytes: await holders.searching(search(signal)) }
        } catch (failed) {
          return signal.aborted ? 'nothing' : { failed }
        }
      })
    }
  }
}

function silence(peer: PeerId): string {
  return `${peer} sent nothing for ${PEER_SILENCE_MS / 1000} s`
}
