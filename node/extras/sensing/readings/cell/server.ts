import { CID } from 'multiformats/cid'
import { pinOf, storedClaims } from '../../../../../consensus/cell-state/index.ts'
import type { Member } from '../../../../../protocols/admission/index.ts'
import type { Answers, RequestOf } from '../peer-routes.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../../protocols/shared/keyed-lock.ts'
import { mayRead, PRIVATE } from '../../../../base/host/audience.ts'
import { holds, requireRight } from '../../../../base/host/member-limit.ts'
import { records } from '../commands.ts'
import { recordKey } from '../format/root.ts'
import { mayReadRecord } from '../rights.ts'
import { usedBy } from './allowance.ts'
import { Amender, requireConfirmedClock } from './amend.ts'
import { claimantOf, type CellPorts } from './change.ts'
import { commit } from './commit.ts'

const BLOCK_MS = 15_000
/** A reader that began before a hand-in may still fetch the blocks that it has replaced, for this long. */
const REPLACED_MS = 600_000
const MAX_REPLACED = 4096

type CellState = NonNullable<CellPorts['node']['cellState']>

/** A full node's answers about the records of its cell. */
export class CellServer {
  readonly amender: Amender
  readonly #ports: CellPorts
  readonly #cell: CellState
  /** A site commits one root at a time, so that its signals cannot pass its allowance together. */
  readonly #commits = new KeyedLock()
  /** The record of each block that a commit on this node has replaced, oldest first. */
  readonly #replaced = new Map<string, { key: string; at: number }>()
  /** The last listing found no quorum, so the next does not wait for an election. */
  #wasStale = false

  constructor(ports: CellPorts, cell: CellState) {
    this.#ports = ports
    this.#cell = cell
    this.amender = new Amender(ports, this.#commits)
  }

  async signals(asker: Member): Promise<Answers['signals']> {
    await this.#catchUp(false)
    const readable = [...records.keys(this.#cell.tree, '')].filter((key) => mayReadRecord(this.#ports.node, asker, key))
    return [...new Set(readable.map((key) => key.split('/')[0]!))]
  }

  async roots({ signal: name }: RequestOf<'roots'>, asker: Member, isHurried = false): Promise<Answers['roots']> {
    requireRight(asker.allow, ['readings.read', 'signal.keep'], name ?? undefined)
    const isStale = await this.#catchUp(isHurried)
    const all = records.entries(this.#cell.tree, undefined, name === null ? '' : `${name}/`)
    // A site looks for its own amendments in the first place.
    const rank = ([key]: readonly [string, unknown]): number => Number(!key.endsWith(`/${asker.peerId}`))
    const allowed = [...all]
      .filter(([key]) => mayReadRecord(this.#ports.node, asker, key))
      .sort((a, b) => rank(a) - rank(b))
    // A reader that cannot have the amendments must not fall back on the signed index, which lists erased readings.
    return { cids: allowed.map(([, { root, amendments }]) => amendments ?? root), isStale }
  }

  async block({ cid }: RequestOf<'block'>, asker: Member, signal: AbortSignal): Promise<Answers['block']> {
    const { content, membership } = this.#ports.node
    const readsContent = mayRead(membership.self, asker, PRIVATE) && holds(asker.allow, ['content.read'])
    if (!this.#isReadable(cid, asker) && !(readsContent && (await content.mayServe(asker.peerId, CID.parse(cid))))) {
      await this.#cell.read()
      // It is not forbidden for good: a block that a newer root has replaced has no claim either.
      if (!this.#isReadable(cid, asker))
        throw new CodedError('E_CONTENT_NOT_FOUND', `${cid} is not part of the readings that ${asker.name} may read`)
    }
    const members = pinOf(this.#cell.tree, cid)?.allocations ?? []
    return content.fetch([], { members, silenceMs: BLOCK_MS })(CID.parse(cid), signal)
  }

  async head({ signal: name }: RequestOf<'head'>, site: Member): Promise<Answers['head']> {
    const { node, allowanceOf } = this.#ports
    requireRight(site.allow, ['signal.keep'], name)
    requireConfirmedClock(node)
    await this.#cell.read()
    // The site is back, so erasures that wait for its backlog can be finished.
    void this.amender.finish({ signal: name, site: site.peerId }, this.#ports.stopped)
    const { tree } = this.#cell
    return {
      root: records.get(tree, recordKey(name, site.peerId))?.root ?? null,
      nowMs: Math.floor(node.clock.latest()),
      usedBytes: usedBy(tree, site.peerId, node.clock.earliest()),
      allowedBytes: allowanceOf(site),
    }
  }

  async commit(request: RequestOf<'commit'>, site: Member, signal: AbortSignal): Promise<null> {
    const { key, released } = await this.#commits.run(site.peerId, signal, () =>
      commit(this.#ports, request, site, signal),
    )
    for (const cid of released) this.#replaced.set(cid, { key, at: performance.now() })
    for (const cid of this.#replaced.keys().take(Math.max(0, this.#replaced.size - MAX_REPLACED)))
      this.#replaced.delete(cid)
    return null
  }

  lengthen({ signal: name, keepS, fromUs }: RequestOf<'lengthen'>, site: Member, signal: AbortSignal) {
    requireRight(site.allow, ['signal.keep'], name)
    return this.amender.lengthen({ signal: name, site: site.peerId }, keepS, fromUs, signal)
  }

  async erased(
    { signal: name, atMs, readings }: RequestOf<'erased'>,
    site: Member,
    signal: AbortSignal,
  ): Promise<null> {
    requireRight(site.allow, ['signal.keep'], name)
    await this.amender.sweep({ signal: name, site: site.peerId }, atMs, readings, signal)
    return null
  }

  /** @returns whether the state may be out of date */
  async #catchUp(isHurried: boolean): Promise<boolean> {
    const isHopeless = (isHurried || this.#wasStale) && this.#cell.leadership.leader === 0
    const isStale =
      isHopeless ||
      (await this.#cell.read().then(
        () => false,
        () => true,
      ))
    if (!isHurried) this.#wasStale = isStale
    return isStale
  }

  #isReadable(cid: string, asker: Member): boolean {
    const [{ tree }, prefix] = [this.#cell, claimantOf('')]
    const pin = pinOf(tree, cid)
    const claims = pin === undefined ? [] : storedClaims(tree, pin)
    const keys = claims.flatMap(({ by }) => (by.startsWith(prefix) ? by.slice(prefix.length) : []))
    const replaced = this.#replaced.get(cid)
    if (replaced !== undefined && performance.now() - replaced.at < REPLACED_MS) keys.push(replaced.key)
    return keys.some((key) => mayReadRecord(this.#ports.node, asker, key))
  }
}
