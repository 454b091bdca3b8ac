import { CID } from 'multiformats/cid'
import { MAX_CHECKED_BLOCKS, type CopiesAnswer } from '../../../../protocols/copies/index.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { Pause } from '../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { Log } from '../../../base/telemetry/log.ts'
import { isInline, type LocalPin, type LocalPins } from '../../content/index.ts'

const CHECKS_AT_ONCE = 4
/** The limit on checks that wait, run, or have a result that nobody has taken, and on the failures that are listed. */
const MAX_CHECKS = 256
/** A longer check goes on in the background, so that a large pin holds up nothing else. */
const TIMEOUT_MS = 1000
const RESULT_MS = 600_000

export interface CopyGuardInit {
  local: Pick<LocalPins, 'get' | 'allBlocksOf' | 'storedBelow'>
  hashAt(peerId: string, blocks: readonly CID[], signal: AbortSignal): Promise<CopiesAnswer>
  log: Pick<Log, 'warn'>
}

interface Guarded {
  cid: string
  mode: LocalPin['mode']
}

interface Holder {
  peerId: string
  name: string
}

/** A pin whose blocks this node keeps because another copy could not be read. */
export interface Withheld {
  cid: string
  reason: string
}

interface Check {
  result: Promise<readonly string[]>
  endedAt?: number
}

/** Whether a copy is whole, or was until it lost a block. The rest of it may be what another damaged copy lacks. */
export function isWorthKeeping(held: LocalPin | undefined): boolean {
  return held?.state === 'pinned' || held?.wasWhole === true || held?.error?.code === 'E_BLOCK_CORRUPT'
}

/** Before this node gives up its blocks of a pin, it has the other holders hash theirs. */
export class CopyGuard {
  /** Grows while checks advance. A check that is repeated after a failure does not count. */
  progress = 0
  readonly #init: CopyGuardInit
  readonly #turns = new Semaphore(CHECKS_AT_ONCE)
  readonly #checks = new Map<string, Check>()
  readonly #failures = new Map<string, string>()

  constructor(init: CopyGuardInit) {
    this.#init = init
  }

  get withheld(): Withheld[] {
    return Array.from(this.#failures, ([cid, reason]) => ({ cid, reason }))
  }

  /** Call this when the blocks of a pin are no longer kept for the sake of another copy. */
  forget(cid: string): void {
    this.#failures.delete(cid)
  }

  /** @returns the peer ids of the holders that could not read all that this node has of a pin */
  async unreadableAt(pin: Guarded, holders: readonly Holder[], signal: AbortSignal): Promise<string[]> {
    const reasons = new Map<string, string>()
    let asked = holders
    for await (const blocks of this.#pages(pin, signal)) {
      // A holder is asked on after a damaged block, so that it finds and repairs all damage at once.
      const ask = async (holder: Holder): Promise<void> => {
        const reason = await this.#faultOf(holder, blocks, signal).catch((error: unknown) => {
          signal.throwIfAborted()
          asked = asked.filter((other) => other !== holder)
          return `${holder.name} did not check its copy: ${messageOf(error)}`
        })
        if (reason !== undefined && !reasons.has(holder.peerId)) reasons.set(holder.peerId, reason)
      }
      await Promise.all(asked.map(ask))
      if (asked.length === 0) break
      if (!this.#failures.has(pin.cid)) this.progress += 1
    }
    this.#note(pin.cid, [...reasons.values()][0])
    return [...reasons.keys()]
  }

  /**
   * As `unreadableAt`, for a caller that asks again and again. Each result is given once.
   *
   * @param onLate - called when a check has ended that this call did not wait for
   * @returns undefined while the check is under way
   */
  async poll(
    pin: Guarded & { revision: number },
    holders: readonly Holder[],
    { signal, onLate }: { signal: AbortSignal; onLate?: () => void },
  ): Promise<readonly string[] | undefined> {
    const key = [pin.cid, pin.revision, ...holders.map(({ peerId }) => peerId)].join()
    for (const [old, { endedAt = Infinity }] of this.#checks)
      if (endedAt < performance.now() - RESULT_MS || (endedAt < Infinity && old !== key && this.#isFull))
        this.#checks.delete(old)
    if (!this.#checks.has(key) && this.#isFull) return undefined
    const check = this.#checks.get(key) ?? this.#begin(key, () => this.unreadableAt(pin, holders, signal), holders)
    const pause = new Pause()
    const failed = await Promise.race([check.result, pause.for(TIMEOUT_MS)]).finally(() => pause.end())
    if (failed === undefined) return void check.result.then((late) => late.length === 0 && onLate?.())
    this.#checks.delete(key)
    return failed
  }

  /** Resolves when no check runs. */
  async settled(): Promise<void> {
    await Promise.all(this.#checks.values().map(({ result }) => result))
  }

  get #isFull(): boolean {
    return this.#checks.size >= MAX_CHECKS
  }

  #begin(key: string, run: () => Promise<string[]>, holders: readonly Holder[]): Check {
    const result = this.#turns.run(run).catch(() => holders.map(({ peerId }) => peerId))
    const check: Check = { result: result.finally(() => (check.endedAt = performance.now())) }
    this.#checks.set(key, check)
    return check
  }

  async #faultOf({ peerId, name }: Holder, blocks: readonly CID[], signal: AbortSignal): Promise<string | undefined> {
    const answer = await this.#init.hashAt(peerId, blocks, signal)
    const at = answer.blocks.findIndex((state) => state !== 'pinned')
    if (at < 0) return undefined
    return `the block ${blocks[at]} is ${answer.blocks[at] === 'missing' ? 'damaged or missing' : 'not pinned'} on ${name}`
  }

  #note(cid: string, reason: string | undefined): void {
    if (reason === undefined) return this.forget(cid)
    if (!this.#failures.has(cid)) this.#init.log.warn('another copy of a pin cannot be read', { cid, reason })
    if (this.#failures.has(cid) || this.#failures.size < MAX_CHECKS) this.#failures.set(cid, reason)
  }

  async *#pages({ cid, mode }: Guarded, signal: AbortSignal): AsyncGenerator<CID[]> {
    const root = CID.parse(cid)
    let page: CID[] = []
    for await (const block of mode === 'direct' ? [root] : this.#blocks(root, signal)) {
      if (isInline(block) || page.push(block) < MAX_CHECKED_BLOCKS) continue
      yield page
      page = []
    }
    if (page.length > 0) yield page
  }

  /** The blocks of a pin that is held here are listed without being read. */
  async *#blocks(root: CID, signal: AbortSignal): AsyncGenerator<CID> {
    const { local } = this.#init
    const held = await local.get(root)
    if (held?.mode !== 'recursive' || !isWorthKeeping(held)) return yield* local.storedBelow(root, signal)
    for await (const page of local.allBlocksOf(root, signal)) yield* page
  }
}
