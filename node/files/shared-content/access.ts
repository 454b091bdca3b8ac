/**
 * A block may be fetched if one of its scopes is open to the reader now. A scope is a root, the claim of a hosted folder,
 * or all that a cell has been given. Only what is shared is indexed, and only when a request needs it.
 */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { equals } from 'uint8arrays/equals'
import { pinOf, pins, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import type { Member } from '../../../protocols/admission/types.ts'
import { includesCell } from '../../base/host/audience.ts'
import { optionalService } from '../../base/host/feature.ts'
import { holds } from '../../base/host/member-limit.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { READERS } from '../../base/host/query-topic.ts'
import { grantsOn, rootsChangedBy, type Grant } from '../pins/index.ts'
import { BlockIndex, GIVEN, type ScopedBlock } from './block-index.ts'

const HOSTED = 'host:'
const LOAN_MS = 3_600_000
const PINS_PER_STEP = 512
/** More changed roots than this are not remembered, and all pins are read again. */
const MAX_CHANGED = 16_384
const MAX_READERS = 1024

const FOR_WITNESSES: Grant['reason'][] = ['epochs', 'glyph', 'snapshot', 'public']

/** The chain needs the first two, and each copy at a host is confirmed by itself. */
const FOR_HELD_BACK: Grant['reason'][] = ['epochs', 'release', 'copy', 'hosted']

const folderHome = optionalService<{ mayFetch(reader: Member, cid: CID): Promise<boolean> }>('folder-home')

type Reader = Pick<Member, 'peerId' | 'cell' | 'role'> & { readsContent: boolean; isHeldBack?: boolean }

export class Access {
  readonly #node: NodeContext
  readonly #index: BlockIndex
  readonly #stopped = new AbortController()
  /** When each loan was last used, by reader and scope. */
  readonly #loans = new Map<string, { scope: string; usedAt: number; until: AbortSignal | undefined }>()
  /** The scope that last served each peer, because its next block is nearly always of the same. */
  readonly #lastScopes = new Map<string, string>()
  /** What has yet to be indexed: the pins that changed, and the rest of a pass over all pins. */
  readonly #changed = new Set<string>()
  #unread: Iterator<AgreedPin> | undefined
  #step: Promise<void> | undefined

  constructor(node: NodeContext) {
    this.#node = node
    this.#index = new BlockIndex(node.store('shared-blocks'), node.content)
  }

  async start(): Promise<void> {
    const { cellState, content } = this.#node
    const { signal } = this.#stopped
    await this.#index.open(signal)
    const onChange = (keys: readonly string[]): void => {
      const roots = rootsChangedBy(cellState!.tree, keys)
      for (const root of roots ?? []) this.#changed.add(root)
      if (roots === undefined || this.#changed.size > MAX_CHANGED) this.rescan()
    }
    const ends = [
      cellState?.subscribe(onChange, () => this.rescan()),
      content.onStored((cid) => this.#index.noteStored(cid)),
    ]
    signal.addEventListener('abort', () => ends.forEach((end) => end?.()))
    this.rescan()
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await this.#step?.catch(() => undefined)
  }

  rescan(): void {
    this.#changed.clear()
    this.#unread = this.#node.cellState && pins(this.#node.cellState.tree)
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
    if (last !== undefined && this.#index.isKnownIn({ scope: last, cid }) && this.#isOpen(reader, last, cid))
      return true
    for (;;) {
      const isComplete = !this.#isBehind
      for await (const scope of this.#index.scopesOf(cid)) {
        if (!this.#isOpen(reader, scope, cid)) continue
        if (this.#lastScopes.size >= MAX_READERS) this.#lastScopes.clear()
        this.#lastScopes.set(peerId, scope)
        return true
      }
      if (isComplete) return false
      await this.#nextStep()
    }
  }

  /** Indexes what is shared now, so that the next request does not pay for it. It reports no failure. */
  async catchUp(): Promise<void> {
    try {
      while (this.#isBehind) await this.#nextStep()
    } catch {
      // The node is stopping, or the next request tries again.
    }
  }

  #nextStep(): Promise<void> {
    return (this.#step ??= this.#advance().finally(() => (this.#step = undefined)))
  }

  give(cell: string, cid: CID): Promise<void> {
    return this.#index.add([{ scope: GIVEN + cell, cid }], { areAlone: true })
  }

  async lend(reader: string, scopes: readonly string[], until?: AbortSignal): Promise<void> {
    for (const key of this.#loans.keys()) this.#loanOf(key)
    for (const scope of scopes) this.#loans.set(`${reader} ${scope}`, { scope, usedAt: performance.now(), until })
    // A running sweep does not know these loans.
    await this.#step
    const roots = scopes.filter((scope) => !scope.startsWith(HOSTED))
    await this.#index.add(roots.map((scope) => ({ scope, cid: CID.parse(scope) })))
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

  get #isBehind(): boolean {
    const { isBehind, isSweepDue } = this.#index
    return isBehind || isSweepDue || this.#step !== undefined || this.#changed.size > 0 || this.#unread !== undefined
  }

  async #advance(): Promise<void> {
    this.#stopped.signal.throwIfAborted()
    if (this.#index.isSweepDue) return this.#sweep()
    if (this.#changed.size === 0 && this.#index.isBehind) return this.#index.step()
    const [alone, followed] = [[], []] as [ScopedBlock[], ScopedBlock[]]
    for (const pin of this.#takePins())
      for (const { scope = pin.cid, isDirect } of grantsOn(this.#node.cellState!.tree, pin))
        (isDirect ? alone : followed).push({ scope, cid: CID.parse(pin.cid) })
    await this.#index.add(alone, { areAlone: true })
    await this.#index.add(followed)
    await (this.#index.isBehind ? this.#index.step() : nextTurn())
  }

  #takePins(): AgreedPin[] {
    const changed = this.#changed.values().take(PINS_PER_STEP).toArray()
    for (const cid of changed) this.#changed.delete(cid)
    const taken = changed.flatMap((cid) => pinOf(this.#node.cellState!.tree, cid) ?? [])
    while (changed.length === 0 && taken.length < PINS_PER_STEP && this.#unread !== undefined) {
      const next = this.#unread.next()
      if (next.done) this.#unread = undefined
      else taken.push(next.value)
    }
    return taken
  }

  async #sweep(): Promise<void> {
    const tree = this.#node.cellState?.tree
    const live = new Set(this.#loans.values().map(({ scope }) => scope))
    let read = 0
    for (const pin of tree === undefined ? [] : pins(tree)) {
      for (const { scope = pin.cid } of grantsOn(tree!, pin)) live.add(scope)
      if (++read % PINS_PER_STEP === 0) await nextTurn()
    }
    await this.#index.sweep((scope) => live.has(scope), this.#stopped.signal)
  }
}
