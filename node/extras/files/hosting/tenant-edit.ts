import { randomBytes } from 'node:crypto'
import { requestOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import {
  askedMetadata,
  ClaimEdit,
  claimOf,
  described,
  isFolder,
  pinChangesOf,
  withAtLeast,
  without,
} from '../../../files/pins/index.ts'
import type { UnconfirmedDeadline, WallClock } from '../../../base/host/wall-clock.ts'
import { tenants, tenantSet, heads, holds, type Tenant, type Head, type Hold } from './commands.ts'
import type { HostedHead, KeptHead, Label } from './peer-routes.ts'

const MAX_ROUNDS = 16
const MAX_ROOTS_PER_TENANT = 16_384
const MAX_HEADS_PER_TENANT = 2048
/** So many earlier heads of a folder are spread over the retention time. */
const EARLIER_HEADS = 30

export const newMark = (): string => randomBytes(9).toString('base64url')

/** A pin and a folder of one tenant may share a root, so each has a claim of its own. */
export function hostClaimOf(cell: string, subject: string): string {
  return isFolder(subject) ? `host:${cell}/${subject.slice('folder:'.length).slice(-64)}` : `host:${cell}`
}

/** Lists the roots of a tenant, of one subject or of all. */
export function* holdsOf(tree: Tree, cell: string, of?: string): Generator<Hold & { subject: string; cid: string }> {
  for (const [key, hold] of holds.entries(tree, undefined, of === undefined ? `${cell}/` : `${cell}/${of}/`)) {
    const [, subject, cid] = key.split('/') as [string, string, string]
    yield { subject, cid, ...hold }
  }
}

/** Lists the folders of all tenants with their roots, including those that are released and still kept. */
export function hostedFolders(tree: Tree): { cell: string; subject: string; roots: string[] }[] {
  return tenants
    .keys(tree)
    .toArray()
    .flatMap((cell) =>
      [...Map.groupBy(holdsOf(tree, cell), ({ subject }) => subject)]
        .filter(([subject]) => isFolder(subject))
        .map(([subject, roots]) => ({ cell, subject, roots: roots.map(({ cid }) => cid) })),
    )
}

/** Lists the folders that have a head under one of these public recovery keys. */
export function foldersWithKey(tree: Tree, keys: readonly string[]): { cell: string; subject: string }[] {
  return Array.from(
    heads.entries(tree).filter(([, { key }]) => keys.includes(key)),
    keptHeadOf,
  )
}

/** Whether a root is accepted, not released, and still claimed. The operator can end a claim with `pin rm --all-claims`. */
export function isHeld(tree: Tree, cell: string, subject: string, cid: string): boolean {
  if (holds.get(tree, `${cell}/${subject}/${cid}`)?.endsAt !== null) return false
  return claimOf(new ClaimEdit(tree).get(cid), hostClaimOf(cell, subject)) !== undefined
}

/** Oldest first. */
export function headsOf(tree: Tree, cell: string, subject: string): (readonly [key: string, head: Head])[] {
  return heads.entries(tree, undefined, `${cell}/${subject}/`).toArray()
}

export function keptHeadOf([key, { version, list, sequence, at }]: readonly [string, Head]): KeptHead {
  const [cell, subject] = key.split('/') as [string, string]
  return { cell, subject, version, list, sequence, at }
}

/** Says why a head may not follow the newest one. @returns undefined if it may */
export function objectionTo(head: HostedHead, newest: Head | undefined): string | undefined {
  if (newest === undefined) return undefined
  if (head.key.toHex() !== newest.key) return 'it keeps this folder under another recovery key'
  if (head.lists.length < newest.list) return 'it has a head under a newer access list'
  if (head.lists[newest.list - 1] !== newest.listHash)
    return 'the access list does not descend from the one that it has'
  return head.lists.length === newest.list && head.sequence < newest.sequence ? 'it has a newer head' : undefined
}

/** Changes to one tenant, planned on one state and not yet proposed. */
export class TenantEdit {
  readonly tree: Tree
  readonly cell: string
  /** Undefined removes the tenant. */
  tenant: Tenant | undefined
  /** The retention times that this edit begins. */
  readonly retained: UnconfirmedDeadline[] = []
  readonly #before: Tenant | undefined
  readonly #claims: ClaimEdit
  readonly #holds = new Map<string, Hold | null>()
  readonly #heads = new Map<string, Head | null>()
  #isGrowing = false

  constructor(tree: Tree, cell: string) {
    this.tree = tree
    this.cell = cell
    this.tenant = this.#before = tenants.get(tree, cell)
    this.#claims = new ClaimEdit(tree)
  }

  update(fields: Partial<Tenant>): void {
    this.tenant = { ...this.tenant!, ...fields }
  }

  /** @param holder - the node that has the blocks already */
  hold(subject: string, cid: string, holder: string, label?: Label): void {
    const key = `${this.cell}/${subject}/${cid}`
    const roots = this.tenant!.roots + Number(holds.get(this.tree, key) === undefined)
    if (roots > MAX_ROOTS_PER_TENANT) throw tooMany(`${MAX_ROOTS_PER_TENANT} roots`)
    this.update({ roots })
    this.#holds.set(key, { endsAt: null })
    this.#isGrowing = true
    const by = hostClaimOf(this.cell, subject)
    let pin = this.#claims.get(cid) ?? described(undefined, { name: `for ${this.cell}`, allocations: [holder] }, by)
    // A tenant labels only the pins that nobody else claims.
    if (label !== undefined && pin.claims.every((claim) => claim.by === by)) {
      const name = `@${this.cell}/${label.name}`
      pin = described(pin, { name, ...askedMetadata({ name, addedAt: label.at }, pin.metadata, label.at) }, by)
    }
    this.#claims.put(cid, withAtLeast(pin, by, { mode: 'recursive' }))
  }

  /** Begins the retention time of a root. */
  release(subject: string, cid: string, now: number): void {
    this.keepUntil(subject, cid, this.retain(`${this.cell}/${subject}/${cid}`, now))
    const pin = this.#claims.get(cid)
    // The name now means another version, or none.
    if (pin?.name.startsWith(`@${this.cell}/`) === true)
      this.#claims.put(cid, { ...pin, name: `released by ${this.cell}` })
  }

  /** @param key - a hold, or the tenant itself @returns when its retention time ends */
  retain(key: string, now: number): number {
    const periodMs = this.tenant!.retainMs
    this.retained.push({ key, deadline: now + periodMs, periodMs })
    return now + periodMs
  }

  keepUntil(subject: string, cid: string, endsAt: number): void {
    this.#holds.set(`${this.cell}/${subject}/${cid}`, { endsAt })
    this.update({ dueAt: Math.min(endsAt, this.tenant!.dueAt ?? Infinity) })
  }

  drop(subject: string, cid: string): void {
    this.#holds.set(`${this.cell}/${subject}/${cid}`, null)
    this.update({ roots: this.tenant!.roots - 1 })
    const pin = this.#claims.get(cid)
    const left = pin && without(pin, ({ by }) => by === hostClaimOf(this.cell, subject))
    if (left !== pin) this.#claims.put(cid, left)
    if (holdsOf(this.tree, this.cell, subject).every((one) => this.#isDropped(subject, one.cid)))
      for (const [key] of headsOf(this.tree, this.cell, subject)) this.#heads.set(key, null)
  }

  /** Earlier heads stay, so that a home node that sends a false head cannot hide the true ones from a recovery. */
  takeHead(subject: string, { key, version, lists, sequence }: HostedHead, clock: WallClock): void {
    const now = clock.now()
    const kept = headsOf(this.tree, this.cell, subject)
    const [lastKey, last] = kept.at(-1) ?? []
    if (last?.version === version && last.sequence === sequence) return
    const { retainMs } = this.tenant!
    const begunAt = (place: string | undefined, absent: number): number => Number(place?.split('/')[2] ?? absent)
    const isDue = now - begunAt(lastKey, -Infinity) > retainMs / EARLIER_HEADS
    // All tenants share one map. A tenant that has used up its part replaces its newest heads, and adds none.
    const isNew = isDue && heads.keys(this.tree, `${this.cell}/`).toArray().length < MAX_HEADS_PER_TENANT
    if (last === undefined && !isNew) throw tooMany(`${MAX_HEADS_PER_TENANT} heads`)
    // The retention of a head begins when the next one replaces it, however old it is by then.
    for (const [index, [old]] of kept.entries())
      if (begunAt(kept[index + 1]?.[0], now) < clock.cutoff(retainMs)) this.#heads.set(old, null)
    const head = { version, list: lists.length, listHash: lists.at(-1)!, sequence, at: now }
    const place = isNew ? `${this.cell}/${subject}/${String(now).padStart(16, '0')}` : lastKey!
    this.#heads.set(place, { key: key.toHex(), ...head })
    this.#isGrowing ||= isNew
  }

  async propose(cell: CellState, self: string): Promise<void> {
    if (this.tenant === this.#before && this.#holds.size + this.#heads.size === 0) return
    const request = requestOf(tenantSet, {
      cell: this.cell,
      was: this.#before?.revision ?? null,
      guest: this.tenant === undefined ? null : { ...this.tenant, revision: newMark() },
      holds: [...this.#holds],
      heads: [...this.#heads],
      pins: pinChangesOf(this.#claims, self),
      isGrowing: this.#isGrowing || this.#before === undefined,
    })
    await cell.submit(request)
  }

  #isDropped(subject: string, cid: string): boolean {
    return this.#holds.get(`${this.cell}/${subject}/${cid}`) === null
  }
}

function tooMany(what: string): CodedError {
  return new CodedError('E_HOST_FULL', `a host keeps at most ${what} for one tenant`, {
    hint: 'pin a directory instead of its files',
  })
}

/** Plans a change and has the cell agree on it. The plan is made again if the tenant or a pin has changed meanwhile. */
export async function editTenant<T>(
  { state, self }: { state: CellState; self: string },
  cell: string,
  plan: (edit: TenantEdit) => T,
): Promise<T> {
  for (let round = 1; ; round++) {
    const edit = new TenantEdit(state.tree, cell)
    const planned = plan(edit)
    try {
      await edit.propose(state, self)
      return planned
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_CHANGED' || round === MAX_ROUNDS) throw error
    }
    await state.read()
  }
}
