/**
 * A block may be fetched if one of its scopes is open to the reader now. A scope is a root, the claim of a hosted folder,
 * or all that a cell has been given. Only what is shared is indexed, and only when a request needs it.
 */
import { CID } from 'multiformats/cid'
import { equals } from 'uint8arrays/equals'
import { pinOf } from '../../../consensus/cell-state/index.ts'
import type { Member } from '../../../protocols/admission/types.ts'
import { includesCell } from '../../base/host/audience.ts'
import { optionalService } from '../../base/host/feature.ts'
import { holds } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { READERS } from '../../base/host/query-topic.ts'
import { grantsOn, type Grant } from '../pins/index.ts'
import { GIVEN } from './block-index.ts'
import { PinScopes } from './pin-scopes.ts'

const HOSTED = 'host:'
const LOAN_MS = 3_600_000
const MAX_READERS = 1024

const FOR_WITNESSES: Grant['reason'][] = ['epochs', 'glyph', 'snapshot', 'public']

/** The chain needs the first two, and each copy at a host is confirmed by itself. */
const FOR_HELD_BACK: Grant['reason'][] = ['epochs', 'release', 'copy', 'hosted']

const folderHome = optionalService<{ mayFetch(reader: Member, cid: CID): Promise<boolean> }>('folder-home')

type Reader = Pick<Member, 'peerId' | 'cell' | 'role'> & { readsContent: boolean; isHeldBack?: boolean }

export class Access {
  readonly #node: NodeContext
  readonly scopes: PinScopes
  /** When each loan was last used, by reader and scope. */
  readonly #loans = new Map<string, { scope: string; usedAt: number; until: AbortSignal | undefined }>()
  /** The scope that last served each peer, because its next block is nearly always of the same. */
  readonly #lastScopes = new Map<string, string>()

  constructor(node: NodeContext) {
    this.#node = node
    const lent = (): Iterable<string> => this.#loans.values().map(({ scope }) => scope)
    this.scopes = new PinScopes(node, { store: 'shared-blocks', scopesOf: grantsOn, lent })
  }

  /** The store is never asked for the block, so a refusal is the same whether or not the block exists. */
  async mayServe(peerId: string, cid: CID): Promise<boolean> {
    const reader = this.#node.membership.member(peerId)
    if (reader === undefined || this.#hasGone(reader.cell)) return false
    const readsContent = READERS.includes(reader.role) && holds(this.#node.membership.limitOf(peerId), ['content.read'])
    const isHeldBack = this.#node.membership.isHeldBack(reader)
    if (await this.#isInScope({ peerId, cell: reader.cell, role: reader.role, readsContent, isHeldBack }, cid))
      return true
    return this.#node.ifRunning(folderHome)?.mayFetch(reader, cid) ?? false
  }

  #hasGone(cell: string): boolean {
    const { self, former } = this.#node.membership
    return cell !== self.cell && former.has(cell)
  }

  isOpenTo(cell: string, cid: CID): Promise<boolean> {
    return this.#isInScope({ peerId: cell, cell, role: 'full', readsContent: true }, cid)
  }

  async #isInScope(reader: Reader, cid: CID): Promise<boolean> {
    const { peerId } = reader
    const last = this.#lastScopes.get(peerId)
    if (last !== undefined && this.scopes.index.isKnownIn({ scope: last, cid }) && this.#isOpen(reader, last, cid))
      return true
    const scope = await this.scopes.find(cid, (one) => this.#isOpen(reader, one, cid))
    if (scope === undefined) return false
    if (this.#lastScopes.size >= MAX_READERS) this.#lastScopes.clear()
    this.#lastScopes.set(peerId, scope)
    return true
  }

  give(cell: string, cid: CID): Promise<void> {
    return this.scopes.index.add([{ scope: GIVEN + cell, cid }], { areAlone: true })
  }

  async lend(reader: string, scopes: readonly string[], until?: AbortSignal): Promise<void> {
    for (const key of this.#loans.keys()) this.#loanOf(key)
    for (const scope of scopes) this.#loans.set(`${reader} ${scope}`, { scope, usedAt: performance.now(), until })
    // A running sweep does not know these loans.
    await this.scopes.endOfStep()
    const roots = scopes.filter((scope) => !scope.startsWith(HOSTED))
    await this.scopes.index.add(roots.map((scope) => ({ scope, cid: CID.parse(scope) })))
  }

  /** Returns a loan, or forgets it if it has ended. */
  #loanOf(key: string): { usedAt: number } | undefined {
    const loan = this.#loans.get(key)
    const hasEnded = loan?.until?.aborted ?? performance.now() - (loan?.usedAt ?? 0) > LOAN_MS
    if (hasEnded) this.#loans.delete(key)
    return hasEnded ? undefined : loan
  }

  #isOpen({ cell, role, peerId, readsContent, isHeldBack }: Reader, scope: string, cid: CID): boolean {
    const { cellState, clock } = this.#node
    if (readsContent && (scope === GIVEN + cell || scope.startsWith(`${HOSTED}${cell}/`))) return true
    const loan = this.#loanOf(`${peerId} ${scope}`) ?? (role === 'full' ? this.#loanOf(`${cell} ${scope}`) : undefined)
    if (loan !== undefined) loan.usedAt = performance.now()
    if (loan !== undefined || cellState === undefined) return loan !== undefined
    const isFor = ({ reason, audience }: Grant): boolean =>
      reason === 'release' ||
      (role === 'witness' && FOR_WITNESSES.includes(reason)) ||
      (readsContent && includesCell(audience, cell))
    const reaches = ({ isDirect }: Grant): boolean =>
      !isDirect || equals(CID.parse(scope).multihash.bytes, cid.multihash.bytes)
    const grants = grantsOn(cellState.tree, pinOf(cellState.tree, scope), clock.latest())
    const counts = ({ reason }: Grant): boolean => !isHeldBack || FOR_HELD_BACK.includes(reason)
    return grants.some((grant) => counts(grant) && isFor(grant) && reaches(grant))
  }
}
