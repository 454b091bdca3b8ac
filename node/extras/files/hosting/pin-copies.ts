import { CID } from 'multiformats/cid'
import { isMemoryPin, pinOf, unconfirmed } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Asker } from '../../../base/http/caller.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { isKeptForName, isOfSetName, sharedNameOf } from '../../../files/names/index.ts'
import {
  claimsOn,
  VERSIONS,
  copies,
  isFolder,
  isHeldBack,
  openingOfCopy,
  requireMayGive,
  requireNoPrivateLink,
  sharingRisk,
  wantedCopies,
  type Report,
} from '../../../files/pins/index.ts'
import { hasLeftMesh, requireOtherCell } from '../../../mesh/membership/index.ts'
import { confirmOpenings } from '../../../mesh/shares/index.ts'
import { askHost } from './calls.ts'
import { releaseRoots, showAllowance } from './peer-routes.ts'
import type { CopyReconciler } from './copy-reconciler.ts'

const MAX_HOSTS_OF_PIN = 16
const VISITS_AT_ONCE = 4
const FIRST_RETRY_MS = 1000
const LAST_RETRY_MS = 60_000
/** A copy that is held is looked at so many times in each period of the audits. */
const LOOKS_PER_PERIOD = 12

/** Keeps the pins of this cell at the hosts that `pin add --with` has named, and tells hosts of copies that have ended. */
export class PinCopies {
  readonly #node: NodeContext
  readonly #state: CellState
  readonly #reconciler: CopyReconciler
  /** When each copy is looked at next, and how often it was found not to be held. */
  readonly #plans = new Map<string, { dueAt: number; misses: number; form: string }>()
  /** The hosts that are being visited. Each has its own turn, so that a slow host delays no other. */
  readonly #turns = new Map<string, Promise<void>>()
  #scanAt = 0
  /** The number of operators at the last scan. A copy at one that leaves must cease to count at once. */
  #operators = 0

  constructor(node: NodeContext, state: CellState, reconciler: CopyReconciler) {
    this.#node = node
    this.#state = state
    this.#reconciler = reconciler
  }

  /** @param keys - the changed keys of the agreed state; undefined if any may have changed */
  changed(keys?: readonly string[]): void {
    const isOurs = (key: string): boolean => {
      const [, cid] = /^pin(?:-claim)?\/([^/]+)/.exec(key) ?? []
      return cid === undefined
        ? key.startsWith(copies.keyOf('')) ||
            key.startsWith(unconfirmed.keyOf('copy/')) ||
            isOfSetName(this.#state.tree, key)
        : !copies.keys(this.#state.tree, `${cid}/`).next().done
    }
    if (this.#scanAt > 0 && (keys?.some(isOurs) ?? true)) this.#scanAt = 0
  }

  async settled(): Promise<void> {
    await Promise.all(this.#turns.values())
  }

  async place(cid: string, { add, end }: Record<'add' | 'end', readonly string[]>, asker: Asker): Promise<void> {
    await this.#state.read()
    for (const host of end) {
      if (copies.get(this.#state.tree, `${cid}/${host}`) !== undefined)
        await this.#reconciler.change(`${cid}/${host}`, 'end')
      else {
        // A cell that was restored from a backup may have forgotten the copy.
        requireOtherCell(this.#node, host)
        await askHost(this.#node, host, releaseRoots, { subject: cid }, asker.signal)
      }
    }
    const refusals: unknown[] = []
    for (const host of add) await this.#start(cid, host, asker).catch((error: unknown) => refusals.push(error))
    if (refusals.length > 0) throw refusals[0]
  }

  async want(cid: string, hosts: readonly string[]): Promise<void> {
    for (const host of hosts) {
      await this.#reconciler.change(`${cid}/${host}`, 'want')
      await confirmOpenings(this.#state, [openingOfCopy(this.#state.tree, cid, host)])
    }
  }

  /** The leader calls this often. It starts the visits that are due. */
  step(signal: AbortSignal): void {
    // The wall clock counts the time for which the machine has slept, as the age of an audit does.
    const now = this.#node.clock.now()
    const { length } = this.#node.chain.state.operators
    if (now < this.#scanAt && length === this.#operators) return
    this.#operators = length
    this.#scanAt = Infinity
    const due: [subject: string, host: string][] = []
    for (const [key, { isWanted, created }] of copies.entries(this.#state.tree)) {
      const [subject, host] = key.split('/') as [string, string]
      if (isWanted && isFolder(subject)) continue
      const form = `${created} ${hasLeftMesh(this.#node, host)} ${isWanted && this.#isPinned(subject, host)} ${isHeldBack(this.#state.tree, subject, host)}`
      if (this.#plans.get(key)?.form !== form) this.#plans.set(key, { dueAt: 0, misses: 0, form })
      const { dueAt } = this.#plans.get(key)!
      if (dueAt <= now) due.push([subject, host])
      else this.#scanAt = Math.min(this.#scanAt, dueAt)
    }
    for (const key of this.#plans.keys()) if (copies.get(this.#state.tree, key) === undefined) this.#plans.delete(key)
    for (const [host, ofHost] of Map.groupBy(due, ([, host]) => host)) {
      if (this.#turns.has(host)) continue
      const subjects = ofHost.map(([subject]) => subject)
      const workers = Array.from({ length: VISITS_AT_ONCE }, () => this.#visitAll(host, subjects, signal))
      const turn = Promise.all(workers).then(() => {
        this.#turns.delete(host)
        this.#scanAt = 0
      })
      this.#turns.set(host, turn)
    }
  }

  async #visitAll(host: string, subjects: string[], signal: AbortSignal): Promise<void> {
    while (subjects.length > 0 && !signal.aborted && this.#state.isLeader) {
      const subject = subjects.pop()!
      const plan = this.#plans.get(`${subject}/${host}`)
      const report = await this.#visit(host, subject, signal).catch((error: unknown) => {
        const log = this.#node.log.forComponent('kairos:hosting')
        log.debug('a copy at a host was not looked at', { host, reason: messageOf(error) })
      })
      if (plan === undefined) continue
      const lookMs = (this.#node.config.pins.audit_period_s * 1000) / LOOKS_PER_PERIOD
      plan.misses = report?.state === 'held' ? 0 : plan.misses + 1
      const retryMs = plan.misses === 0 ? Infinity : backoffMs(plan.misses - 1, FIRST_RETRY_MS, LAST_RETRY_MS)
      plan.dueAt = this.#node.clock.now() + Math.min(lookMs, retryMs)
    }
  }

  async #visit(host: string, subject: string, signal: AbortSignal): Promise<Report | undefined> {
    const key = `${subject}/${host}`
    if (copies.get(this.#state.tree, key)?.isWanted === true) {
      if (isFolder(subject)) return undefined
      if (this.#isPinned(subject, host)) return this.look(host, subject, signal)
      await this.#reconciler.change(key, 'end')
    }
    await this.#reconciler.release(host, subject, signal)
    return undefined
  }

  look(host: string, cid: string, signal: AbortSignal): Promise<Report | undefined> {
    const label = sharedNameOf(this.#state.tree, cid, host)
    return this.#reconciler.visit(host, { subject: cid, roots: [cid], label }, signal)
  }

  /** Two cells that host the same content for each other must not keep it alive between them. */
  #isPinned(cid: string, host: string): boolean {
    const { tree } = this.#state
    const pin = pinOf(tree, cid)
    const isKept = (by: string): boolean =>
      by === VERSIONS
        ? isKeptForName(tree, cid, host, (cell) => hasLeftMesh(this.#node, cell))
        : !by.startsWith('host:')
    return pin !== undefined && claimsOn(tree, pin).some(({ by, mode }) => mode === 'recursive' && isKept(by))
  }

  /** The roots that the cell's own features make have blocks in common with each other. */
  async #checkLinks(cid: string, host: string, asker: Asker): Promise<void> {
    const { tree } = this.#state
    const pin = pinOf(tree, cid)
    const isOfFeature =
      isMemoryPin(pin) || (pin && claimsOn(tree, pin))?.some(({ by }) => /^(readings|folder):/.test(by))
    if (isOfFeature || copies.get(tree, `${cid}/${host}`)?.isWanted === true) return
    await requireMayGive(this.#node, cid, asker)
    if ((await sharingRisk(this.#node, cid, asker.signal)) === undefined) return
    const hint = (): string =>
      `check it with ${kairos(`ls ${cid}`)}, and as the owner run ${kairos(`pin add ${cid} --with ${host} --share ${host} --confirm-share`)}`
    await requireNoPrivateLink(this.#node, { root: CID.parse(cid), audience: [host], hint }, asker.signal)
  }

  /** A host that is away gets the copy when it returns. A host that says no is not asked again. */
  async #start(cid: string, host: string, asker: Asker): Promise<void> {
    requireOtherCell(this.#node, host)
    if (!this.#isPinned(cid, host))
      throw new CodedError('E_PIN_UNKNOWN', `a host keeps only whole pins, and ${cid} is not pinned recursively`, {
        hint: 'add --mode recursive',
      })
    const others = wantedCopies(this.#state.tree, cid).filter((copy) => copy.host !== host)
    if (others.toArray().length >= MAX_HOSTS_OF_PIN)
      throw new CodedError('E_FEATURE_FULL', `${cid} already has ${MAX_HOSTS_OF_PIN} hosts, which is the limit`)
    await askHost(this.#node, host, showAllowance, {}, asker.signal).catch((error: unknown) => {
      if (!/^E_(PEER_UNREACHABLE|MEMBER_OUTDATED)$/.test(codeOf(error)) || hasLeftMesh(this.#node, host)) throw error
    })
    await this.#checkLinks(cid, host, asker)
    await this.want(cid, [host])
    const report = await this.look(host, cid, asker.signal)
    if (report?.state === 'full')
      throw new CodedError('E_HOST_FULL', `${cid} is pinned in this cell only: ${report.message}`, {
        hint: `the copy is made when ${host} allows more space; ${kairos(`pin add ${cid} --without ${host}`)} cancels the copy`,
      })
  }
}
