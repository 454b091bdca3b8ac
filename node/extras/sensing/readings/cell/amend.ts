import { elsewhere, kairos, suggest } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import type { KeyedLock } from '../../../../../protocols/shared/keyed-lock.ts'
import { unlessAborted } from '../../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { wantedCopies } from '../../../../files/pins/index.ts'
import { readAcceptanceMs } from '../acceptance.ts'
import { records } from '../commands.ts'
import { amendmentsCodec, MAX_ERASURES, type Amendments, type Erasure } from '../format/amendments.ts'
import { DAY_US } from '../format/columns.ts'
import { recordKey, type Root } from '../format/root.ts'
import { apply, changeOf, type CellPorts } from './change.ts'
import { refuseFoldedLabels } from './folded-labels.ts'
import { erasingBatch, lengtheningBatch, segmentsToErase, type Batch, type Erasing, type Subject } from './rewrite.ts'

const MAX_ROUNDS = 32
/** An erasure waits this long for the site's backlog. */
const SITE_MS = 15_000
/** After a failure, a pending erasure is left alone for this long. */
const REST_MS = 60_000

type RecordId = Pick<Root, 'signal' | 'site'>
type State = Subject & { readonly amendments: Amendments }
type Step = { changes: Partial<Amendments>; batch?: Batch } | undefined

export interface Erased {
  readings: number
  /** The site has not handed in its backlog, which is erased when it does. */
  isPending: boolean
  hosts: string[]
}

/** Erases, lengthens and seals the records of this node's cell, without their sites. Each step can be repeated. */
export class Amender {
  readonly #ports: CellPorts
  readonly #turns: KeyedLock
  /** Until when no further attempt to finish a record's erasures is made, in monotonic milliseconds. */
  readonly #busy = new Map<string, number>()

  /** @param turns - shared with the commits, by site */
  constructor(ports: CellPorts, turns: KeyedLock) {
    this.#ports = ports
    this.#turns = turns
  }

  /**
   * Checks an erasure, and changes nothing but the backlog.
   *
   * @param isOpenEnded - the span also covers the readings of a sensor whose clock is fast
   * @returns a function that erases
   */
  async prepare(
    id: RecordId,
    asked: Erasing,
    signal: AbortSignal,
    isOpenEnded = false,
  ): Promise<() => Promise<Erased>> {
    const begunMs = readAcceptanceMs(this.#ports.node)
    const isHandedIn = await this.#handIn(id, signal)
    const { subject } = await this.#read(id, signal)
    const ends = isOpenEnded ? subject.root.entries.map(({ lastUs }) => lastUs + 1) : []
    // A site accepts readings that are stamped up to a day ahead.
    if (isOpenEnded && !isHandedIn) ends.push(1000 * begunMs + DAY_US)
    const erasing = { ...asked, toUs: Math.max(asked.toUs, ...ends) }
    await refuseFoldedLabels(subject, erasing)
    const cids = await segmentsToErase(subject, erasing)
    const { tree } = this.#ports.node.cellState!
    const hosts = [...new Set(cids.flatMap((cid) => Array.from(wantedCopies(tree, cid), ({ host }) => host)))]
    return async () => {
      if (isHandedIn && cids.length === 0) return { readings: 0, isPending: false, hosts }
      let erasure: Erasure
      await this.#amend(id, signal, ({ amendments }) => {
        // The time also identifies the erasure.
        const atMs = Math.max(begunMs, (amendments.erasures.at(-1)?.atMs ?? 0) + 1)
        erasure = { ...erasing, atMs, readings: 0, isPending: true }
        return { changes: { erasures: withErasure(amendments, erasure) } }
      })
      const readings = await this.sweep(id, erasure!.atMs, isHandedIn ? 0 : 'away', signal)
      return { readings, isPending: !isHandedIn, hosts }
    }
  }

  /** Finishes the pending erasures of a record, as far as its site allows. It never fails. */
  async finish(id: RecordId, signal: AbortSignal): Promise<void> {
    const { node, reader } = this.#ports
    const key = recordKey(id.signal, id.site)
    const cid = records.get(node.cellState!.tree, key)?.amendments
    if (cid === undefined || (this.#busy.get(key) ?? 0) > performance.now()) return
    this.#busy.set(key, Infinity)
    try {
      const { erasures } = (await reader.amendments(node.membership.self.cell, cid, signal))!
      const pending = erasures.filter(({ isPending }) => isPending)
      const isHandedIn = pending.length > 0 && (await this.#handIn(id, signal))
      for (const { atMs } of pending) await this.sweep(id, atMs, isHandedIn ? 'uncounted' : 'away', signal)
      this.#busy.delete(key)
    } catch (error) {
      this.#busy.set(key, performance.now() + REST_MS)
      if (!signal.aborted)
        node.log.forComponent('kairos:readings').warn('an erasure is not finished', { key, reason: messageOf(error) })
    }
  }

  async finishAll(signal: AbortSignal, keys = [...records.keys(this.#ports.node.cellState!.tree)]): Promise<void> {
    for (const key of keys) {
      const [name, site] = key.split('/') as [string, string]
      await this.finish({ signal: name, site }, signal)
    }
  }

  /** Gives a longer time to one batch of segments. */
  async lengthen(id: RecordId, keepS: number, fromUs: number, signal: AbortSignal) {
    let batch: Batch
    await this.#amend(id, signal, async (state) => {
      batch = await lengtheningBatch(state, keepS, fromUs)
      return batch.count === 0 ? undefined : { batch, changes: { keepS: Math.max(keepS, state.amendments.keepS) } }
    })
    return { segments: batch!.count, nextUs: batch!.nextUs }
  }

  /** Keeps the present segments from being merged. Every amendment does that. */
  seal(id: RecordId, signal: AbortSignal): Promise<void> {
    return this.#amend(id, signal, ({ root, amendments }) =>
      amendments.sealedMs < root.atMs ? { changes: {} } : undefined,
    )
  }

  /**
   * Erases the segments, and ends the erasure unless its site is away.
   *
   * @param backlog - how many readings the site has erased. It is `uncounted` if the site has handed in without saying so.
   * @returns how many readings the erasure has removed in all
   */
  async sweep(
    id: RecordId,
    atMs: number,
    backlog: number | 'uncounted' | 'away',
    signal: AbortSignal,
  ): Promise<number> {
    let readings = 0
    for (let fromUs: number | null = 0; fromUs !== null;) {
      const from: number = fromUs
      await this.#amend(id, signal, async (state) => {
        const { erasures } = state.amendments
        const at = erasures.findIndex((one) => one.atMs === atMs)
        const erasure = erasures[at]
        ;[readings, fromUs] = [erasure?.readings ?? readings, null]
        if (erasure?.isPending !== true) return undefined
        const batch = await erasingBatch(state, erasure, from)
        ;[readings, fromUs] = [readings + batch.count, batch.nextUs]
        const isPending = backlog === 'away' || batch.nextUs !== null
        if (batch.count === 0 && isPending) return undefined
        const isCounted = !isPending && typeof backlog === 'number'
        if (isCounted) readings += backlog
        // An erasure that has found nothing is not shown in proofs, and does not count towards the limit.
        if (isCounted && readings === 0) return { changes: { erasures: erasures.toSpliced(at, 1) } }
        return { batch, changes: { erasures: erasures.with(at, { ...erasure, readings, isPending }) } }
      })
    }
    return readings
  }

  /** @returns whether the cell now has all that the site had */
  async #handIn(id: RecordId, signal: AbortSignal): Promise<boolean> {
    const { node } = this.#ports
    const { root } = (await this.#read(id, signal)).subject
    // A former member will never hand in anything more.
    if (root.mesh !== node.membership.meshId || node.membership.isRevoked(root.site, root.cell)) return true
    return node.membership.verifier.isKnownAsLeft(root.site, root.cell) || this.askSite(id, signal)
  }

  /** Has a site apply the erasures and hand in its backlog. @returns whether it did so in time */
  askSite(id: RecordId, signal: AbortSignal): Promise<boolean> {
    const deadline = anySignal([signal, AbortSignal.timeout(SITE_MS)])
    return unlessAborted(this.#ports.reader.handIn(id, deadline), deadline).then(
      () => true,
      () => (signal.throwIfAborted(), false),
    )
  }

  async #read(id: RecordId, signal: AbortSignal) {
    const { node, reader } = this.#ports
    const [cell, name] = [node.cellState!, node.membership.self.cell]
    requireConfirmedClock(node)
    await cell.read()
    const before = records.get(cell.tree, recordKey(id.signal, id.site))
    if (before === undefined)
      throw new CodedError('E_NOT_KEPT', `this cell keeps no readings of ${id.signal} from this site`)
    const signed = await reader.root(name, before.root, signal)
    const first = { root: before.root, serial: 0, sealedMs: 0, keepS: 0, erasures: [], entries: signed.entries }
    const amendments = (await reader.amendments(name, before.amendments, signal)) ?? first
    const root = { ...signed, entries: amendments.entries }
    return { before, signed, subject: { reader, root, amendments, nowMs: Math.floor(node.clock.now()), signal } }
  }

  #amend(id: RecordId, signal: AbortSignal, step: (state: State) => Step | Promise<Step>): Promise<void> {
    return this.#turns.run(id.site, signal, async () => {
      for (let round = 1; ; round++) {
        const { before, signed, subject } = await this.#read(id, signal)
        const { changes, batch: { indexes = [], added = [], removed = [] } = {} } = (await step(subject)) ?? {}
        if (changes === undefined) return
        const { serial, sealedMs, entries } = subject.amendments
        const amendments = {
          ...subject.amendments,
          ...changes,
          serial: serial + 1,
          sealedMs: Math.max(sealedMs, signed.atMs, subject.nowMs),
          entries: indexes[0]?.entries ?? entries,
        }
        const edit = { before, root: signed, amendments, indexes, added, removed }
        try {
          return await apply(this.#ports, await changeOf(this.#ports, edit, signal), signal)
        } catch (error) {
          if (codeOf(error) !== 'E_READINGS_CHANGED' || round === MAX_ROUNDS) throw error
        }
      }
    })
  }
}

/** Half of the block is left for the index and for counts that grow. */
function withErasure(amendments: Amendments, erasure: Erasure): Erasure[] {
  const erasures = [...amendments.erasures, erasure]
  const sizeOf = (): number => amendmentsCodec.encode({ ...amendments, erasures }).length
  if (erasures.length <= MAX_ERASURES && sizeOf() < amendmentsCodec.maxBytes / 2) return erasures
  throw new CodedError(
    'E_READINGS_FULL',
    `the readings of this site have reached their limit of ${erasures.length - 1} erasures`,
    {
      hint: `export them, remove them with ${kairos('signal forget')}, and import the correct ones`,
    },
  )
}

/** Readings that get their expiry at a wrong time could be deleted as soon as the clock is corrected. */
export function requireConfirmedClock({ clock, membership }: NodeContext): void {
  if (clock.isUnconfirmed)
    throw new CodedError('E_CELL_CLOCK', `the clock is unconfirmed on ${membership.self.name}`, {
      hint: suggest`${elsewhere('doctor')} on that node says what to do`,
    })
}

/** Asks for one batch after the other. @returns the number of segments */
export async function lengthenAll(ask: (fromUs: number) => Promise<{ segments: number; nextUs: number | null }>) {
  let total = 0
  for (let fromUs: number | null = 0; fromUs !== null;) {
    const { segments, nextUs } = await ask(fromUs)
    ;[total, fromUs] = [total + segments, nextUs]
  }
  return total
}
