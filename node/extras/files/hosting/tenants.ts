import { CID } from 'multiformats/cid'
import { isUnconfirmed, pinOf } from '../../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { humanSize } from '../../../base/cli/text.ts'
import { PRIVATE } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { confirmCells, confirmOpenings, setShare } from '../../../mesh/shares/index.ts'
import type { GetBlock } from '../../../files/content/index.ts'
import { isoOf } from '../../../files/pins/index.ts'
import { sharedContent } from '../../../files/shared-content/index.ts'
import { tenants, holds, openingOfSpace, type Hold, type Tenant } from './commands.ts'
import { editTenant, holdsOf, newMark, type TenantEdit } from './tenant-edit.ts'
import { Ledger, type Addition } from './ledger.ts'
import { searchRoots } from './lost-roots.ts'
import { Offer } from './offer.ts'
import type { Label } from './peer-routes.ts'
import { isClaimed, releasedOf, roomTakenText } from './released.ts'
import { EVERY_OPERATOR, type TenantDocument } from './schemas.ts'

const DEADLINES = 'host'
export const RETAIN_MS = 30 * 86_400_000
/** The roots that one command releases or drops. */
export const ROOTS_AT_ONCE = 16

type IsDue = (hold: Hold & { subject: string; cid: string }) => boolean

export function tenantDocumentOf(cell: string, tenant: Tenant): TenantDocument {
  const { spaceBytes, usedBytes, roots, retainMs, endsAt } = tenant
  return {
    cell,
    spaceBytes,
    usedBytes,
    roots,
    retainSeconds: retainMs / 1000,
    ends: endsAt === null ? null : isoOf(endsAt),
  }
}

/** The allowances of a host's tenants: it admits roots within them, and drops released roots when their time has come. */
export class Tenants {
  readonly offer: Offer
  readonly #node: NodeContext
  readonly #state: CellState
  readonly #self: string
  readonly #locks = new KeyedLock()
  readonly #ledgers = new Map<string, Ledger>()
  /** The bytes that running fetches have added for each tenant. */
  readonly #fetched = new Map<string, number>()
  /** The operator may have removed the pin of a released root, which must then stop counting. */
  #mayHaveUnpinned = true

  constructor(node: NodeContext, state: CellState) {
    this.#node = node
    this.#state = state
    this.offer = new Offer(node, state)
    this.#self = node.membership.self.peerId
  }

  async edit<T>(cell: string, plan: (edit: TenantEdit) => T): Promise<T> {
    const { clock } = this.#node
    const [unconfirmed, planned] = await editTenant(
      { state: this.#state, self: this.#self },
      cell,
      (edit) => [clock.isUnconfirmed ? edit.retained : [], plan(edit)] as const,
    )
    await Promise.all(unconfirmed.map((noted) => clock.deadlines.note(DEADLINES, noted)))
    return planned
  }

  /** @throws {CodedError} E_HOST_DENIED */
  allowed(cell: string): Tenant {
    const tenant = tenants.get(this.#state.tree, cell)
    if (tenant?.endsAt === null) return tenant
    const host = this.#node.membership.self.cell
    const until = tenant === undefined ? '' : ` any more, and deletes its copies at ${isoOf(tenant.endsAt)}`
    throw new CodedError('E_HOST_DENIED', `${host} does not host ${cell}${until}`, {
      hint: suggest`ask its operator to run ${elsewhere('host allow', [cell, '--space', 'SIZE'], { on: 'cells' })}`,
    })
  }

  /** Like `allowed`, but an admitted operator that asks for the first time gets the space that this cell offers. */
  async welcome(cell: string): Promise<Tenant> {
    await this.#state.read()
    await this.offer.settle()
    const { tree } = this.#state
    const offered = this.offer.bytesFor(cell) ?? 0
    if (isUnconfirmed(tree, openingOfSpace(tenants.get(tree, cell) === undefined ? EVERY_OPERATOR : cell)))
      throw new CodedError(
        'E_MEMBER_UNCONFIRMED',
        `${this.#node.membership.self.cell} was restored or recovered, and has not confirmed the space of ${cell} since`,
        {
          hint: suggest`ask its operator to run ${elsewhere('share confirm', [], { on: 'cells' })}`,
        },
      )
    const isOther = cell !== this.#node.membership.self.cell
    const isAdmitted = this.#node.chain.state.operators.some((operator) => operator.cell === cell)
    if (offered > 0 && isOther && isAdmitted && tenants.get(tree, cell) === undefined) await this.allow(cell, offered)
    return this.allowed(cell)
  }

  async allow(cell: string, spaceBytes: number, retainMs?: number): Promise<TenantDocument> {
    await this.#state.read()
    // An earlier tenant of this name may have had a successor.
    if (tenants.get(this.#state.tree, cell) === undefined)
      await setShare(this.#state, { kind: 'tenant', name: cell, audience: PRIVATE })
    await confirmOpenings(this.#state, [openingOfSpace(cell)])
    await confirmCells(this.#state, [cell])
    return this.edit(cell, (edit) => {
      const marks = { revision: '', added: newMark(), freed: newMark() }
      edit.tenant ??= { spaceBytes, usedBytes: 0, retainMs: RETAIN_MS, endsAt: null, dueAt: null, roots: 0, ...marks }
      edit.update({ spaceBytes, endsAt: null, ...(retainMs !== undefined && { retainMs }) })
      return tenantDocumentOf(cell, edit.tenant)
    })
  }

  async remove(cell: string, isNow: boolean, signal: AbortSignal): Promise<TenantDocument> {
    await this.#state.read()
    // The offer would let the tenant back in.
    if (this.offer.bytesFor() !== undefined && tenants.get(this.#state.tree, cell) !== undefined)
      await this.offer.set(cell, 0)
    const tenant = await this.edit(cell, (edit) => {
      if (edit.tenant === undefined) throw notTenant(cell)
      const { earliest, latest } = this.#node.clock
      const { roots, endsAt } = edit.tenant
      edit.update({ endsAt: isNow || roots === 0 ? earliest() : (endsAt ?? edit.retain(cell, latest())) })
      return edit.tenant
    })
    if (isNow || tenant.roots === 0) {
      // A count that searches for a lost block would hold the lock until its timeout.
      const reason = new CodedError(
        'E_HOST_DENIED',
        `${this.#node.membership.self.cell} does not host ${cell} any more`,
      )
      await this.#locks.takeOver(cell, reason, () => this.#expire(cell, signal))
    }
    return tenantDocumentOf(cell, tenants.get(this.#state.tree, cell) ?? { ...tenant, roots: 0, usedBytes: 0 })
  }

  /** Drops the released roots of a tenant now. */
  async free(cell: string, signal: AbortSignal): Promise<TenantDocument & { freed: { roots: number; bytes: number } }> {
    await this.#state.read()
    const before = tenants.get(this.#state.tree, cell)
    if (before === undefined) throw notTenant(cell)
    const roots = releasedOf(this.#state.tree, cell)?.count ?? 0
    await this.#locks.run(cell, signal, (signal) => this.#expire(cell, signal, () => true))
    const after = tenants.get(this.#state.tree, cell) ?? { ...before, roots: 0, usedBytes: 0 }
    return {
      ...tenantDocumentOf(cell, after),
      freed: { roots, bytes: Math.max(0, before.usedBytes - after.usedBytes) },
    }
  }

  /** @param keys - the changed keys of the agreed state; undefined if any may have changed */
  changed(keys?: readonly string[]): void {
    const { tree } = this.#state
    const isRemoval = (key: string): boolean => key.startsWith('pin/') && pinOf(tree, key.slice(4)) === undefined
    this.#mayHaveUnpinned ||= keys?.some(isRemoval) ?? true
  }

  /** Fetches a root, counts it and pins it. @throws {CodedError} E_HOST_FULL, E_HOST_DENIED, and as a fetch */
  async admit(
    cell: string,
    subject: string,
    cid: string,
    from: string,
    signal: AbortSignal,
    label?: Label,
  ): Promise<void> {
    const { content } = this.#node
    const ledger = this.#ledgerOf(cell)
    const shared = await this.#node.load(sharedContent)
    const fetch = shared.suppliedBy(from, cell)
    const lease = content.local.hold()
    const get: GetBlock = (block, ended) => lease.add(block).then(() => fetch(block, ended))
    try {
      await this.#locks.run(cell, signal, (signal) => this.#catchUp(cell, signal))
      const { version } = ledger
      const first = await this.#fetchWithin(cell, cid, get, signal)
      await this.#locks.run(cell, signal, async (signal) => {
        for (let isDone = false; !isDone;) {
          const counted = await this.#catchUp(cell, signal)
          const addition = ledger.version === version ? first : await ledger.measure(cid, { get, signal })
          isDone = await this.#accept(cell, { subject, cid, counted, addition, label })
        }
      })
      // Otherwise the tenant's next version, however small, would pay for indexing this one.
      void shared.catchUp()
    } catch (error) {
      lease.release()
      if (!/^E_(HOST_FULL|QUOTA|DISK_FULL)$/.test(codeOf(error))) throw error
      await content.local.discard([CID.parse(cid)]).catch(() => undefined)
      if (codeOf(error) === 'E_HOST_FULL') throw error
      throw new CodedError('E_HOST_FULL', `the store of ${this.#node.membership.self.cell} is full`, {
        hint: 'ask its operator to make room',
      })
    } finally {
      lease.release()
    }
  }

  /** On the leader, drops what has outlived its retention time. */
  async sweep(signal: AbortSignal): Promise<void> {
    await this.offer.settle()
    const now = await this.#timeToDropBy()
    if (!this.#state.isLeader) return
    const [{ tree }, mayHaveUnpinned] = [this.#state, this.#mayHaveUnpinned]
    this.#mayHaveUnpinned = false
    for (const [cell, { endsAt, dueAt }] of tenants.entries(tree)) {
      const isUnpinned: IsDue = (hold) => hold.endsAt !== null && !isClaimed(this.#state.tree, cell, hold)
      const hasUnpinned = mayHaveUnpinned && dueAt !== null && holdsOf(tree, cell).some(isUnpinned)
      if (hasUnpinned || Math.min(endsAt ?? Infinity, dueAt ?? Infinity) <= now)
        await this.#locks.run(cell, signal, (signal) => this.#expire(cell, signal, isUnpinned))
    }
  }

  /** Retention times that began while the clock was unconfirmed begin again before anything is dropped by a trusted time. */
  async #timeToDropBy(): Promise<number> {
    const { earliest, deadlines } = this.#node.clock
    const now = earliest()
    if (!deadlines.areDue(DEADLINES)) return now
    await this.#state.read()
    await deadlines.restart(DEADLINES, ({ key, deadline }, to) => {
      const [cell, subject, cid] = key.split('/') as [string, string?, string?]
      return this.edit(cell, (edit) => {
        if (subject === undefined && edit.tenant?.endsAt === deadline) edit.update({ endsAt: to })
        else if (holds.get(edit.tree, key)?.endsAt === deadline) edit.keepUntil(subject!, cid!, to)
      })
    })
    return now
  }

  /** After a restore, a ledger may count roots that the cell no longer knows. */
  async forgetCounts(): Promise<void> {
    for (const cell of tenants.keys(this.#state.tree).toArray()) await this.#ledgerOf(cell).clear()
  }

  async #fetchWithin(cell: string, cid: string, get: GetBlock, signal: AbortSignal): Promise<Addition> {
    const ledger = this.#ledgerOf(cell)
    const { spaceBytes } = this.allowed(cell)
    let own = 0
    const charge = (bytes: number): void => {
      own += bytes
      const all = (this.#fetched.get(cell) ?? 0) + bytes
      this.#fetched.set(cell, all)
      if (ledger.bytes + own > spaceBytes) throw this.#full(cell)
      if (ledger.bytes + all > spaceBytes) throw new CodedError('E_HOST_BUSY', 'other fetches need the remaining space')
    }
    try {
      return await ledger.measure(cid, { get, signal, charge })
    } finally {
      this.#fetched.set(cell, (this.#fetched.get(cell) ?? 0) - own)
    }
  }

  /** @returns false if another node has changed the roots since they were counted */
  async #accept(
    cell: string,
    root: { subject: string; cid: string; counted: Tenant; addition: Addition; label: Label | undefined },
  ) {
    const ledger = this.#ledgerOf(cell)
    const [added, usedBytes] = [newMark(), ledger.bytes + root.addition.bytes]
    const isAccepted = await this.edit(cell, (edit) => {
      const tenant = this.allowed(cell)
      if (tenant.added !== root.counted.added || tenant.freed !== root.counted.freed) return false
      if (root.addition.bytes > 0 && usedBytes > tenant.spaceBytes) throw this.#full(cell)
      edit.hold(root.subject, root.cid, this.#self, root.label)
      edit.update({ added, usedBytes })
      return true
    })
    if (isAccepted) await ledger.add(root.addition, added)
    return isAccepted
  }

  #full(cell: string): CodedError {
    const { spaceBytes, usedBytes } = this.allowed(cell)
    const left = `${humanSize(Math.max(0, spaceBytes - usedBytes))} of ${humanSize(spaceBytes)}`
    const host = this.#node.membership.self.cell
    const taken = roomTakenText(host, cell, releasedOf(this.#state.tree, cell))
    return new CodedError('E_HOST_FULL', `${host} has ${left} left for ${cell}, which is not enough${taken}`, {
      hint: suggest`ask its operator for more: ${elsewhere('host allow', [cell, '--space', 'SIZE'], { on: 'cells' })}`,
    })
  }

  /**
   * The caller holds the tenant's lock. `dueAt` moves on last, so a crash in between repeats the recount.
   *
   * @param goesEarly - chooses the released roots that do not wait for their time
   */
  async #expire(cell: string, signal: AbortSignal, goesEarly: IsDue = () => false): Promise<void> {
    const now = await this.#timeToDropBy()
    while (await this.edit(cell, (edit) => dropDue(edit, now, goesEarly))) signal.throwIfAborted()
    const ledger = this.#ledgerOf(cell)
    if (tenants.get(this.#state.tree, cell) === undefined) return ledger.clear()
    const counted = await this.#catchUp(cell, signal)
    await this.edit(cell, (edit) => {
      if (edit.tenant?.added !== counted.added) return
      const ends = holdsOf(edit.tree, cell).reduce((first, { endsAt }) => Math.min(first, endsAt ?? first), Infinity)
      edit.update({ usedBytes: ledger.bytes, dueAt: ends === Infinity ? null : ends })
    })
  }

  /** @returns the tenant as the ledger now counts it */
  async #catchUp(cell: string, signal: AbortSignal): Promise<Tenant> {
    const { tree } = this.#state
    const tenant = tenants.get(tree, cell) ?? this.allowed(cell)
    const roots = (): string[] =>
      holdsOf(tree, cell)
        .flatMap(({ cid }) => (pinOf(tree, cid) === undefined ? [] : [cid]))
        .toArray()
    const { content } = this.#node
    const lostAmong = (some: readonly string[]): Promise<Set<string>> => searchRoots(content, some, signal)
    await this.#ledgerOf(cell).catchUp(tenant, roots, { get: content.fetching(), lostAmong, signal })
    return tenant
  }

  #ledgerOf(cell: string): Ledger {
    return this.#ledgers.getOrInsertComputed(cell, () => new Ledger(this.#node.store('host-ledger'), cell))
  }
}

function notTenant(cell: string): CodedError {
  return new CodedError('E_HOST_UNKNOWN', `${cell} is not a tenant`, { hint: `${kairos('host ls')} lists the tenants` })
}

/** @returns whether more may be due */
function dropDue(edit: TenantEdit, now: number, goesEarly: IsDue): boolean {
  if (edit.tenant === undefined) return false
  const hasEnded = (edit.tenant.endsAt ?? Infinity) <= now
  const due = holdsOf(edit.tree, edit.cell)
    .filter((hold) => hasEnded || (hold.endsAt !== null && (hold.endsAt <= now || goesEarly(hold))))
    .take(ROOTS_AT_ONCE)
    .toArray()
  for (const { subject, cid } of due) edit.drop(subject, cid)
  if (due.length > 0) edit.update({ freed: newMark(), dueAt: Math.min(now, edit.tenant.dueAt ?? now) })
  else if (hasEnded) edit.tenant = undefined
  return due.length > 0
}
