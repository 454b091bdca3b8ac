import { CID } from 'multiformats/cid'
import { codeOf } from '../../../protocols/shared/errors.ts'
import type { Sublevel } from '../../base/storage/sublevel.ts'
import type { LocalPins } from '../content/index.ts'
import type { CopyGuard } from './copies/guard.ts'
import { pinnedCopies } from './copies/release.ts'
import type { PinDocument, PinStatusDocument } from './schemas.ts'

const ASK_MS = 10_000

export interface HandoversInit {
  local: Pick<LocalPins, 'isStored' | 'expectListed'>
  store: Sublevel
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
  readonly #asked = new Set<string>()
  readonly #stopped = new AbortController()

  constructor(init: HandoversInit) {
    this.#init = init
  }

  stop(): void {
    this.#stopped.abort()
  }

  async note(cid: string): Promise<void> {
    const { local, store } = this.#init
    if (!(await local.isStored(CID.parse(cid)))) return
    this.#asked.delete(cid)
    await store.batch([{ type: 'put', key: cid, value: Uint8Array.of(1) }])
    local.expectListed(cid)
  }

  /** Yields the roots that a sweep must spare, and forgets the others. */
  async *awaited(): AsyncGenerator<string> {
    const { store } = this.#init
    let isAnswering = true
    for await (const key of store.keys({})) {
      const cid = Buffer.from(key).toString()
      this.#asked.add(cid)
      const isOver: boolean | undefined = isAnswering ? await this.#isOver(cid) : undefined
      isAnswering = isOver !== undefined
      if (this.#asked.delete(cid) && isOver === true) await store.batch([{ type: 'del', key }], { sync: false })
      else yield cid
    }
  }

  /** @returns undefined if the cell does not answer */
  async #isOver(cid: string): Promise<boolean | undefined> {
    const { lookAt, guard } = this.#init
    try {
      const [pin, status] = await lookAt(cid, AbortSignal.timeout(ASK_MS))
      const holders = pinnedCopies(status).filter(({ sleeps }) => !sleeps)
      if (holders.length === 0) return false
      if ((await guard.unreadableAt(pin, holders, this.#stopped.signal)).length === holders.length) return false
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_UNKNOWN') return undefined
    }
    guard.forget(cid)
    return true
  }
}
