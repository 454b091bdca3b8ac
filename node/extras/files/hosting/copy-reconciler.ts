import { randomInt } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import * as dagCbor from '@ipld/dag-cbor'
import { generationOf, requestOf } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { STALE_HEAD } from '../../../../protocols/shared/released-texts.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { hasLeftMesh } from '../../../mesh/membership/index.ts'
import { copies, isFolder, isHeldBack, type Report } from '../../../files/pins/index.ts'
import { drawChallenge, isProven, type Challenge } from './audit.ts'
import { askHost, isAnswered } from './calls.ts'
import { copySet } from './commands.ts'
import { holdRoots, releaseRoots, showHolding, type Holding } from './peer-routes.ts'
import type { Wanted } from './types.ts'

const STATES: Readonly<Record<string, Report['state']>> = {
  E_HOST_BUSY: 'fetching',
  E_HOST_DENIED: 'refused',
  E_HOST_FULL: 'full',
  E_HOST_STALE: 'refused',
  E_MEMBER_UNCONFIRMED: 'refused',
}

/** What a host has confirmed to this node. It is how a loss is told from a copy that has not arrived yet. */
interface Confirmed {
  /** The log index of the agreed copy or of a later restore, so that either starts afresh. */
  created: number
  roots: string[]
  head: { list: number; sequence: number } | null
  /** A failed challenge, which is repeated until it is passed. */
  failed: Challenge | null
}

/** One look at one copy. */
interface Visit {
  host: string
  wanted: Wanted
  confirmed: Confirmed
  report: Report
  signal: AbortSignal
}

/** Keeps the copies of this cell at its hosts, and checks them. */
export class CopyReconciler {
  readonly #node: NodeContext
  readonly #state: CellState
  readonly #locks = new KeyedLock()
  readonly #audits

  constructor(node: NodeContext, state: CellState) {
    this.#node = node
    this.#state = state
    this.#audits = node.metrics.counter('kairos_hosting_audits_total', 'Audits of copies at hosts, by result', [
      'result',
    ])
  }

  async change(key: string, change: 'want' | 'end' | 'forget' | Report): Promise<void> {
    await this.#state.submit(requestOf(copySet, { key, change }))
  }

  /** Looks at a copy that the cell wants. @returns undefined if it wants none */
  visit(host: string, wanted: Wanted, signal: AbortSignal): Promise<Report | undefined> {
    const key = `${wanted.subject}/${host}`
    return this.#locks.run(key, signal, async () => {
      const copy = copies.get(this.#state.tree, key)
      if (copy?.isWanted !== true) return undefined
      const store = this.#node.store('host-confirmed')
      const bytes = await store.get(key)
      const stored = bytes && dagCbor.decode<Confirmed>(bytes)
      // A restored cell may have released later what it remembers as held, and must not blame the host for that.
      const created = Math.max(copy.created, generationOf(this.#state.tree)?.index ?? 0)
      const isHeld = created === copy.created && copy.report.state === 'held' && !isFolder(wanted.subject)
      const roots = isHeld ? [wanted.subject] : []
      const before = stored?.created === created ? stored : { created, roots, head: null, failed: null }
      const visit: Visit = { host, wanted, confirmed: { ...before }, report: { ...copy.report }, signal }
      const [state, message] = await this.#look(visit).catch((error: unknown) => outcomeOf(error, signal))
      const { report, confirmed } = visit
      if (state !== report.state) report.since = this.#node.clock.now()
      Object.assign(report, { state, message: message.slice(0, 512).toWellFormed() })
      if (!isDeepStrictEqual(report, copy.report)) await this.change(key, report)
      if (!isDeepStrictEqual(confirmed, stored)) await store.put(key, dagCbor.encode(confirmed), { sync: false })
      return report
    })
  }

  /** Tells a host that a copy has ended, and then forgets the copy. */
  async release(host: string, subject: string, signal: AbortSignal): Promise<void> {
    const key = `${subject}/${host}`
    await this.#locks.run(key, signal, async () => {
      if (copies.get(this.#state.tree, key)?.isWanted !== false) return
      await askHost(this.#node, host, releaseRoots, { subject }, signal).catch((error: unknown) => {
        if (!hasLeftMesh(this.#node, host)) throw error
      })
      await this.#node.store('host-confirmed').del(key)
      await this.change(key, 'forget')
    })
  }

  async #look(visit: Visit): Promise<[Report['state'], string]> {
    const { host, wanted, signal } = visit
    const { subject, roots, head = null, label } = wanted
    if (hasLeftMesh(this.#node, host)) return ['unreachable', `${host} has left the mesh`]
    let holding = await askHost(this.#node, host, showHolding, { subject, roots }, signal)
    this.#compare(visit, holding)
    if (!isComplete(holding, wanted)) {
      if (holding.head !== null && (await wanted.mustMerge?.(holding.head)))
        return ['refused', `${host} ${STALE_HEAD}: it has a version that this cell has not merged`]
      if (isHeldBack(this.#state.tree, subject, host))
        return isAhead(holding, wanted)
          ? ['refused', `${host} ${STALE_HEAD}: it has a newer head`]
          : ['fetching', `the cell was restored or recovered, and this copy waits for ${kairos('share confirm')}`]
      try {
        holding = await askHost(this.#node, host, holdRoots, { subject, roots, head, ...(label && { label }) }, signal)
        this.#compare(visit, holding)
      } catch (error) {
        if (codeOf(error) !== 'E_HOST_FULL') throw error
        // A full host must still prove what it has.
        await this.#audit(visit, holding)
        throw error
      }
    }
    await this.#audit(visit, holding)
    if (visit.confirmed.failed !== null) return ['failed', visit.report.fault?.message ?? `${host} failed an audit`]
    if (isComplete(holding, wanted)) return ['held', '']
    return ['fetching', holding.holds.find(({ problem }) => problem !== '')?.problem ?? '']
  }

  /** Notes what the host no longer has, and remembers what it has now. */
  #compare(visit: Visit, { holds, head }: Holding): void {
    const { host, wanted, confirmed } = visit
    const whole = new Set(holds.flatMap(({ cid, isWhole }) => (isWhole ? cid : [])))
    const lost = confirmed.roots.find((root) => wanted.roots.includes(root) && !whole.has(root))
    const was = confirmed.head
    if (was !== null && (head === null || (head.list - was.list || head.sequence - was.sequence) < 0))
      this.#blame(visit, `${host} went back to an older version of the folder, or lost it`)
    else if (lost !== undefined) this.#blame(visit, `${host} no longer held ${lost}`)
    confirmed.roots = wanted.roots.filter((root) => whole.has(root))
    confirmed.head = head && { list: head.list, sequence: head.sequence }
    if (confirmed.failed !== null && !wanted.roots.includes(confirmed.failed.root)) confirmed.failed = null
  }

  async #audit(visit: Visit, { holds }: Holding): Promise<void> {
    const { host, wanted, confirmed, report, signal } = visit
    const { clock, config } = this.#node
    const isDue = clock.now() - (report.provenAt ?? -Infinity) >= config.pins.audit_period_s * 1000
    if (confirmed.roots.length === 0 || (confirmed.failed === null && !isDue && report.state !== 'failed')) return
    const root = confirmed.failed?.root ?? confirmed.roots[randomInt(confirmed.roots.length)]!
    const challenge = confirmed.failed ?? (await drawChallenge(this.#node, root, signal).catch(() => undefined))
    const holders = holds.find(({ cid }) => cid === root)?.holders ?? []
    const result =
      challenge && (await isProven(this.#node, { host, subject: wanted.subject, holders }, challenge, signal))
    this.#audits.inc({ result: result === undefined ? 'unreachable' : result ? 'proven' : 'failed' })
    if (result === undefined) return
    if (result) report.provenAt = clock.now()
    else if (confirmed.failed === null)
      this.#blame(visit, `${host} failed an audit of ${root}: it lost or altered blocks`)
    confirmed.failed = result ? null : challenge!
  }

  #blame({ host, report }: Visit, message: string): void {
    report.fault = { at: this.#node.clock.now(), message }
    this.#node.log.forComponent('kairos:hosting').warn('a host did not keep a copy', { host, reason: message })
  }
}

function isComplete({ holds, others, head }: Holding, wanted: Wanted): boolean {
  const whole = new Set(holds.flatMap(({ cid, isWhole }) => (isWhole ? cid : [])))
  const hasHead = wanted.head === undefined || head?.version === wanted.head.version
  return others === 0 && hasHead && wanted.roots.every((root) => whole.has(root))
}

function isAhead({ head: kept }: Holding, { head }: Wanted): boolean {
  return kept !== null && head !== undefined && (kept.list - head.lists.length || kept.sequence - head.sequence) > 0
}

function outcomeOf(error: unknown, signal: AbortSignal): [Report['state'], string] {
  if (signal.aborted || !(error instanceof CodedError)) throw error
  return [STATES[error.code] ?? (isAnswered(error) ? 'failed' : 'unreachable'), messageOf(error)]
}
