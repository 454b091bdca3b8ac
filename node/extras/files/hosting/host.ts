import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { ProofHash, proofOf } from '../../../../protocols/audit/index.ts'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { backoffMs } from '../../../../protocols/shared/backoff.ts'
import { parseCid } from '../../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { STALE_HEAD } from '../../../../protocols/shared/released-texts.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import { BoundedMap } from '../../../../protocols/shared/bounded.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import type { DocumentOf, ParamsOf } from '../../../base/http/route.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { followedLinks, isInline } from '../../../files/content/index.ts'
import { hashAtHolders, isFolder, pinCidOf, readerOf, staysPut } from '../../../files/pins/index.ts'
import { tenants, heads, holds } from './commands.ts'
import { admitEarlierDeltas } from './earlier-deltas.ts'
import { headsOf, holdsOf, isHeld, keptHeadOf, objectionTo } from './tenant-edit.ts'
import { ROOTS_AT_ONCE, type Tenants } from './tenants.ts'
import { Outlines } from './outline.ts'
import { MAX_FOUND, type Holding, type HoldRequest, type KeptHead, type proveBlocks } from './peer-routes.ts'

const HOLD_WAIT_MS = 10_000
const MAX_JOBS_PER_TENANT = 4
const MAX_FAILURES = 4096
/** A root that did not fit is not fetched again for this long, unless the allowance has more room. */
const FULL_MS = 3_600_000
const MAX_COVER_BLOCKS = 1024
const PROOF_BYTES = { burst: 268_435_456, ratePerSecond: 268_435_456 / 60 }
const MIN_PROOF_COST_BYTES = 4096

/** The full node of a tenant that makes a request. */
export interface TenantNode {
  cell: string
  peerId: string
}

interface Failure {
  error: unknown
  root: string
  freeBytes: number
  at: number
}

/** Answers the requests of tenants on a full node. */
export class Host {
  readonly #node: NodeContext
  readonly #state: CellState
  readonly #tenants: Tenants
  readonly #stopped: AbortSignal
  /** The running fetches and their last failures, by `CELL/SUBJECT`. */
  readonly #jobs = new Map<string, Promise<void>>()
  readonly #failures = new BoundedMap<string, Failure>(MAX_FAILURES)
  readonly #proofs = new TokenBuckets(1024)

  constructor(node: NodeContext, state: CellState, allowances: Tenants, stopped: AbortSignal) {
    this.#node = node
    this.#state = state
    this.#tenants = allowances
    this.#stopped = stopped
  }

  async settled(): Promise<void> {
    await Promise.all(this.#jobs.values())
  }

  async status(cell: string, { subject, roots }: Omit<HoldRequest, 'head'>, signal: AbortSignal): Promise<Holding> {
    const { tree } = this.#state
    const newest = headsOf(tree, cell, subject).at(-1)
    const others = this.#othersOf(cell, subject, roots).length
    const rows: Holding['holds'] = []
    for (const cid of roots.filter((root) => isHeld(tree, cell, subject, root)))
      rows.push(await this.#copyOf(cid, signal))
    return { holds: rows, others, head: newest === undefined ? null : keptHeadOf(newest) }
  }

  async hold(asker: TenantNode, request: HoldRequest, signal: AbortSignal): Promise<Holding> {
    const { cell } = asker
    const { subject, roots } = request
    requireValid(request)
    const waited = anySignal([signal, AbortSignal.timeout(HOLD_WAIT_MS)])
    const isWhole = (holding: Holding): boolean => holding.holds.filter((hold) => hold.isWhole).length === roots.length
    try {
      this.#requireNewer(cell, request)
      await this.#fetch(asker, request, waited)
      for (let round = 0; !isWhole(await this.status(cell, request, signal)); round++)
        await sleep(backoffMs(round, 20, 1000), waited)
    } catch (error) {
      if (/^E_HOST_(FULL|STALE)$/.test(codeOf(error))) await this.#outline(asker, request)
      if (signal.aborted || !waited.aborted || codeOf(error).startsWith('E_HOST_')) throw error
      return this.status(cell, request, signal)
    }
    await this.#tenants.edit(cell, (edit) => {
      this.#tenants.allowed(cell)
      this.#requireNewer(cell, request)
      if (request.head !== null) edit.takeHead(subject, request.head, this.#node.clock)
    })
    const outlines = new Outlines(this.#node, this.#tenants, cell, subject)
    await outlines.drop((await outlines.among(this.#othersOf(cell, subject, roots), signal)).keys())
    await this.release(cell, subject, roots)
    return this.status(cell, request, signal)
  }

  /** Releases the roots of a subject, except those that stay. */
  async release(cell: string, subject: string, staying: readonly string[] = []): Promise<void> {
    const others = this.#othersOf(cell, subject, staying)
    const covered = await this.#replacedBy(staying, others)
    while (others.length > 0) {
      const some = others.splice(0, ROOTS_AT_ONCE)
      await this.#tenants.edit(cell, (edit) => {
        const isCovering = staying.every((root) => isHeld(edit.tree, cell, subject, root))
        for (const cid of some) {
          if (holds.get(edit.tree, `${cell}/${subject}/${cid}`)?.endsAt !== null) continue
          if (isCovering && covered.has(cid)) edit.drop(subject, cid)
          else edit.release(subject, cid, this.#node.clock.latest())
        }
      })
    }
  }

  async prove(
    { cell, peerId }: TenantNode,
    { subject, root, salt, blocks }: ParamsOf<typeof proveBlocks>,
  ): Promise<DocumentOf<typeof proveBlocks>> {
    const { content, membership } = this.#node
    if (!isHeld(this.#state.tree, cell, subject, root)) return { digest: null }
    const read = readerOf((cid) => content.stored(cid))
    const hash = new ProofHash(salt)
    for (const block of blocks) {
      if (this.#proofs.left(cell, PROOF_BYTES, performance.now()) <= 0)
        throw new CodedError('E_HOST_BUSY', 'the read limit for audits has been reached for this minute')
      const cid = CID.createV1(raw.code, Digest.decode(block))
      if (!(await content.mayServe(peerId, cid))) return { digest: null }
      const bytes = await read(block)
      this.#proofs.charge(cell, PROOF_BYTES, performance.now(), Math.max(bytes?.length ?? 0, MIN_PROOF_COST_BYTES))
      if (bytes === undefined) {
        // The pins that need the block now fetch it again.
        content.local.damaged(cid)
        return { digest: null }
      }
      hash.add(bytes)
    }
    return { digest: proofOf(hash.digest(), membership.self.peerId) }
  }

  /** Reads the state as this node has it, because a recovery must not depend on a quorum. */
  find(key: Uint8Array): KeptHead[] {
    const hex = key.toHex()
    const found = heads.entries(this.#state.tree).filter(([, head]) => head.key === hex)
    // The tenants take turns, so that one of them cannot crowd out the heads of another.
    const ranked = [...Map.groupBy(found.map(keptHeadOf), ({ cell }) => cell).values()].flatMap((ofTenant) =>
      ofTenant.sort((a, b) => b.at - a.at).map((head, rank) => ({ head, rank })),
    )
    return ranked
      .sort((a, b) => a.rank - b.rank)
      .slice(0, MAX_FOUND)
      .map(({ head }) => head)
  }

  #othersOf(cell: string, subject: string, roots: readonly string[]): string[] {
    const named = new Set(roots)
    const others = holdsOf(this.#state.tree, cell, subject).filter(
      ({ cid, endsAt }) => endsAt === null && !named.has(cid),
    )
    return others.map(({ cid }) => cid).toArray()
  }

  /** Outlines a head that was not taken, so that a recovery knows of it. The work goes on after the wait, and its failure leaves the answer as it is. */
  async #outline({ cell, peerId }: TenantNode, { subject, roots, head }: HoldRequest): Promise<void> {
    const key = `${cell}/${subject}`
    if (head === null || this.#jobs.has(key) || this.#isBusy(cell)) return
    const job = new Outlines(this.#node, this.#tenants, cell, subject)
      .replace(this.#othersOf(cell, subject, roots), head, peerId, this.#stopped)
      .catch(() => undefined)
      .finally(() => this.#jobs.delete(key))
    this.#jobs.set(key, job)
    await unlessAborted(job, AbortSignal.timeout(HOLD_WAIT_MS)).catch(() => undefined)
  }

  #isBusy(cell: string): boolean {
    return [...this.#jobs.keys()].filter((one) => one.startsWith(`${cell}/`)).length >= MAX_JOBS_PER_TENANT
  }

  #requireNewer(cell: string, { subject, head }: HoldRequest): void {
    const objection =
      head === null ? undefined : objectionTo(head, headsOf(this.#state.tree, cell, subject).at(-1)?.[1])
    if (objection !== undefined)
      throw new CodedError('E_HOST_STALE', `${this.#node.membership.self.cell} ${STALE_HEAD}: ${objection}`, {
        hint: 'if this cell was restored from a backup, let a device of the folder sync',
      })
  }

  /** Waits until all roots are accepted. The fetch goes on after the wait has ended. */
  async #fetch(asker: TenantNode, { subject, roots, label }: HoldRequest, waited: AbortSignal): Promise<void> {
    const { cell } = asker
    const key = `${cell}/${subject}`
    for (;;) {
      const root = roots.find((cid) => !isHeld(this.#state.tree, cell, subject, cid))
      if (root === undefined) return void this.#failures.delete(key)
      this.#throwFailure(cell, key, root)
      const job = this.#jobs.get(key) ?? this.#start(asker, subject, root, label)
      await unlessAborted(job, waited)
      const failure = this.#failures.get(key)
      if (failure?.root !== root) continue
      if (codeOf(failure.error) !== 'E_HOST_FULL') this.#failures.delete(key)
      throw failure.error
    }
  }

  /** Reports a failure that no call has seen yet, or a root that still cannot fit. */
  #throwFailure(cell: string, key: string, root: string): void {
    const failure = this.#failures.get(key)
    if (failure?.root !== root) return void this.#failures.delete(key)
    const isFull = codeOf(failure.error) === 'E_HOST_FULL'
    const stands = isFull && this.#freeBytes(cell) <= failure.freeBytes && performance.now() - failure.at < FULL_MS
    if (!stands) this.#failures.delete(key)
    if (stands || !isFull) throw failure.error
  }

  #start({ cell, peerId }: TenantNode, subject: string, root: string, label: HoldRequest['label']): Promise<void> {
    const key = `${cell}/${subject}`
    if (this.#isBusy(cell)) throw new CodedError('E_HOST_BUSY', 'it is fetching other content of this cell')
    let freeBytes = this.#freeBytes(cell)
    const job = this.#tenants
      .admit(cell, subject, root, peerId, this.#stopped, label)
      .catch(async (error: unknown) => {
        if (codeOf(error) === 'E_HOST_FULL' && isFolder(subject)) {
          const refused = { cell, subject, root, from: peerId }
          await admitEarlierDeltas(this.#node, this.#tenants, refused, this.#stopped).catch(() => undefined)
          freeBytes = Math.min(freeBytes, this.#freeBytes(cell))
        }
        this.#failures.set(key, { error, root, freeBytes, at: performance.now() })
      })
      .finally(() => this.#jobs.delete(key))
    this.#jobs.set(key, job)
    return job
  }

  #freeBytes(cell: string): number {
    const { spaceBytes = 0, usedBytes = 0 } = tenants.get(this.#state.tree, cell) ?? {}
    return spaceBytes - usedBytes
  }

  async #copyOf(cid: string, signal: AbortSignal): Promise<Holding['holds'][number]> {
    const { content, operations, membership } = this.#node
    const allocations = pinOf(this.#state.tree, cid)?.allocations ?? []
    const self = membership.self.peerId
    const here = allocations.includes(self) ? await content.local.get(CID.parse(cid)) : undefined
    if (here?.state === 'pinned' && here.mode === 'recursive')
      return { cid, isWhole: true, holders: [self], problem: '' }
    const { copies } = await operations.pins.status(cid, { local: false }, ownWork(signal))
    const holders = copies.flatMap(({ status, peerId }) => (status === 'pinned' ? peerId : [])).slice(0, 8)
    const problem = copies.find(({ status }) => status === 'pin_error')?.reason?.message ?? ''
    return { cid, isWhole: holders.length > 0, holders, problem: problem.slice(0, 512) }
  }

  /** Returns the candidates that can end without a loss. If the holders take too long to tell, a candidate is retained. */
  async #replacedBy(roots: readonly string[], candidates: readonly string[]): Promise<Set<string>> {
    const replaced = new Set<string>()
    const signal = anySignal([this.#stopped, AbortSignal.timeout(HOLD_WAIT_MS)])
    for (const [root, covered] of Map.groupBy(await this.#coveredBy(roots, candidates), ([, by]) => by)) {
      const isInPlace = covered.every(([cid]) => staysPut(this.#state.tree, cid, root))
      const found = isInPlace ? undefined : await hashAtHolders(this.#node, root, signal).catch(() => undefined)
      if (isInPlace || found?.state === 'readable') for (const [cid] of covered) replaced.add(cid)
    }
    return replaced
  }

  /** Maps each candidate to a root that reaches it through dag-cbor blocks, as a folder's delta reaches the earlier ones. */
  async #coveredBy(roots: readonly string[], candidates: readonly string[]): Promise<Map<string, string>> {
    const [open, covered] = [new Set(candidates), new Map<string, string>()]
    const get = this.#node.content.fetching()
    const waiting = roots.map((root) => ({ root, cid: CID.parse(root) })).filter(({ cid }) => cid.code === dagCbor.code)
    for (let read = 0; read < MAX_COVER_BLOCKS && open.size > 0 && waiting.length > 0; read++) {
      const { root, cid } = waiting.pop()!
      for (const link of followedLinks(cid, await get(cid, this.#stopped))) {
        if (link.code === raw.code) continue
        if (open.delete(link.toString())) covered.set(link.toString(), root)
        if (link.code === dagCbor.code) waiting.push({ root, cid: link })
      }
    }
    return covered
  }
}

function requireValid({ subject, roots, head }: HoldRequest): void {
  const isCanonical = (root: string): boolean => pinCidOf(parseCid(root)) === root && !isInline(parseCid(root))
  const fitsSubject = isFolder(subject) || (head === null && roots.length === 1 && roots[0] === subject)
  if (!fitsSubject || !roots.every(isCanonical) || new Set(roots).size < roots.length)
    throw new CodedError('E_CID_INVALID', 'the roots must be distinct CIDs of version 1, and a pin is its own root')
}
