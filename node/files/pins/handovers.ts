import { CID } from 'multiformats/cid'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../protocols/shared/keyed-lock.ts'
import type { WallClock } from '../../base/host/wall-clock.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { LocalPins } from '../content/index.ts'
import type { CopyGuard } from './copies/guard.ts'
import { pinnedCopies } from './copies/release.ts'
import { pinCidOf } from './documents.ts'
import type { PinDocument, PinStatusDocument } from './schemas.ts'

const ASK_MS = 10_000
/** A search for a name or a directory must not hold up an offline or limited node. A bare CID needs no search. */
const RESOLVE_MS = 5_000
/** How long an unanswered request counts as under way. A full node gives it up after a minute, unless it is paused. */
const UNANSWERED_MS = 86_400_000
const UNANSWERED = /^E_(OUTCOME_UNKNOWN|TIMEOUT|STOPPING|ABORTED)$/
/** Any other error may have followed a change of the pin, so a sweep asks the cell. */
const NOT_BEGUN = /^E_(PEER_UNREACHABLE|FORBIDDEN)$/
/** The note of a pin whose request was answered. Any other note is the time of an unanswered request, in decimal. */
const ANSWERED = Buffer.of(1)

export interface HandoversInit {
  local: Pick<LocalPins, 'isStored' | 'expectListed'>
  resolve: (path: string, signal: AbortSignal) => Promise<CID>
  store: Sublevel
  clock: Pick<WallClock, 'latest' | 'cutoff'>
  guard: Pick<CopyGuard, 'unreadableAt' | 'forget'>
  /** Asks the cell. @throws {CodedError} E_PIN_UNKNOWN */
  lookAt: (cid: string, signal: AbortSignal) => Promise<[PinDocument, PinStatusDocument]>
}

/**
 * The pins that a light node has asked its cell for. The node may have the only copy of their blocks, so these are not
 * garbage until a holder has hashed all of them, or the pin is gone.
 */
export class Handovers {
  readonly #init: HandoversInit
  /** The pins that the cell is being asked about. An answer does not count if its pin was added again meanwhile. */
  readonly #asked = new Map<string, symbol>()
  readonly #requests = new KeyedLock()
  readonly #stopped = new AbortController()

  constructor(init: HandoversInit) {
    this.#init = init
  }

  stop(): void {
    this.#stopped.abort()
  }

  /** Notes the pin of a path on disk, and then sends the request for it. */
  async request(path: string, signal: AbortSignal, send: () => Promise<PinDocument>): Promise<PinDocument> {
    // The full node may resolve a path that this node cannot, or resolve a name to newer content.
    const cid = await this.#init.resolve(path, AbortSignal.timeout(RESOLVE_MS)).then(pinCidOf, () => undefined)
    const isHere = cid !== undefined && (await this.#isStored(cid))
    const pin = await (isHere ? this.#requests.run(cid, signal, () => this.#sendNoted(cid, signal, send)) : send())
    const isNoted = isHere && pin.cid === cid
    if (!isNoted && (await this.#isStored(pin.cid)))
      await this.#requests.run(pin.cid, undefined, async () =>
        this.#note(pin.cid, (await this.#init.store.get(pin.cid)) ?? ANSWERED),
      )
    return pin
  }

  async #sendNoted(cid: string, signal: AbortSignal, send: () => Promise<PinDocument>): Promise<PinDocument> {
    const { store, clock } = this.#init
    const before = await store.get(cid)
    await this.#note(cid, Buffer.from(String(clock.latest())))
    const pin = await send().catch(async (error: unknown) => {
      if (signal.aborted || UNANSWERED.test(codeOf(error))) throw error
      await (before === undefined && NOT_BEGUN.test(codeOf(error))
        ? store.del(cid)
        : store.put(cid, before ?? ANSWERED))
      throw error
    })
    const coversEarlierRequests = pin.cid === cid && pin.mode !== 'direct'
    // If a power cut undoes this write, the first note still keeps the blocks.
    await store.put(cid, coversEarlierRequests ? ANSWERED : (before ?? ANSWERED), { sync: false })
    return pin
  }

  #isStored(cid: string): Promise<boolean> {
    return this.#init.local.isStored(CID.parse(cid))
  }

  async #note(cid: string, note: Uint8Array): Promise<void> {
    const { local, store } = this.#init
    this.#asked.delete(cid)
    await store.put(cid, note)
    local.expectListed(cid)
  }

  /** Yields the roots that a sweep must spare, and forgets the others. */
  async *awaited(): AsyncGenerator<string> {
    const { store } = this.#init
    const sweep = Symbol()
    let isAnswering = true
    for await (const key of store.keys({})) {
      const cid = Buffer.from(key).toString()
      if (!isAnswering || this.#requests.isBusy(cid)) {
        yield cid
        continue
      }
      this.#asked.set(cid, sweep)
      const isOver = await this.#isOver(cid)
      isAnswering = isOver !== undefined
      const isCurrent = this.#asked.get(cid) === sweep && this.#asked.delete(cid)
      if (isCurrent && isOver === true) await store.del(key, { sync: false })
      else yield cid
    }
  }

  async #mayStillCommit(cid: string): Promise<boolean> {
    const { store, clock } = this.#init
    const note = await store.get(cid)
    if (note === undefined || ANSWERED.equals(note)) return false
    return Number(Buffer.from(note).toString()) >= clock.cutoff(UNANSWERED_MS)
  }

  /** @returns undefined if the cell does not answer */
  async #isOver(cid: string): Promise<boolean | undefined> {
    const { lookAt, guard } = this.#init
    const mayStillCommit = await this.#mayStillCommit(cid)
    try {
      const [pin, status] = await lookAt(cid, AbortSignal.timeout(ASK_MS))
      // The unanswered request may make the pin recursive, and a holder of the root alone proves nothing for that.
      if (mayStillCommit && pin.mode === 'direct') return false
      const holders = pinnedCopies(status).filter(({ sleeps }) => !sleeps)
      if (holders.length === 0) return false
      if ((await guard.unreadableAt(pin, holders, this.#stopped.signal)).length === holders.length) return false
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_UNKNOWN') return undefined
      if (mayStillCommit) return false
    }
    guard.forget(cid)
    return true
  }
}
