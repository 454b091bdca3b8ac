/**
 * A host that has no room for a folder's newest version keeps its outline: the version without the files' content. A
 * recovery learns from it which files are missing.
 */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { z } from 'zod'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { sharedContent } from '../../../files/shared-content/index.ts'
import { searchRoots } from './lost-roots.ts'
import type { HostedHead } from './peer-routes.ts'
import { holdsOf, isHeld, newMark } from './tenant-edit.ts'
import type { Tenants } from './tenants.ts'

const MAX_BLOCKS = 20_000
const MAX_READ_BYTES = 67_108_864
const READS_AT_ONCE = 16
/** All roots that are not in this node's store share this wait, because a tenant's call may depend on it. */
const SEARCH_MS = 10_000

/** An outline is dropped without retention, so it must not be able to stand in for another root. Raw links cannot. */
const outline = z.strictObject({
  lacks: z.string(),
  sequence: z.int(),
  blocks: z.array(z.custom((link) => CID.asCID(link)?.code === RAW)),
})

export const outlineIn = (decoded: unknown): z.output<typeof outline> | undefined => outline.safeParse(decoded).data

type Get = (cid: CID) => Promise<Uint8Array>

/** Lists the blocks of a version without its pieces, which are the children that are named by their CIDs and have no listing. */
async function blocksOf(version: CID, withTree: boolean, get: Get): Promise<CID[]> {
  const found: CID[] = []
  const waiting = [{ cid: version, isChild: false }]
  let readBytes = 0
  const visit = async ({ cid, isChild }: (typeof waiting)[number]): Promise<void> => {
    const bytes = cid.code === RAW ? undefined : await get(cid)
    readBytes += bytes?.length ?? 0
    const links = bytes === undefined ? [] : dagPb.decode(bytes).Links
    if (isChild && !links.some(({ Name }) => Name === 'list.age')) return
    found.push(CID.createV1(RAW, cid.multihash))
    for (const { Name, Hash } of links)
      if (withTree || Name !== 'tree') waiting.push({ cid: Hash, isChild: Name === String(Hash) })
  }
  while (waiting.length > 0) {
    await Promise.all(waiting.splice(-READS_AT_ONCE).map(visit))
    if (found.length > MAX_BLOCKS || readBytes > MAX_READ_BYTES) throw new Error('the outline is too large')
  }
  return found
}

/** The outlines of one folder of a tenant. */
export class Outlines {
  readonly #node: NodeContext
  readonly #tenants: Tenants
  readonly #cell: string
  readonly #subject: string

  constructor(node: NodeContext, tenants: Tenants, cell: string, subject: string) {
    this.#node = node
    this.#tenants = tenants
    this.#cell = cell
    this.#subject = subject
  }

  /** Returns the outlines among these roots, with the version of each. One that is missed is retained like any root. */
  async among(roots: readonly string[], signal: AbortSignal): Promise<Map<string, string>> {
    const [{ content }, found] = [this.#node, new Map<string, string>()]
    const candidates = roots.filter((root) => CID.parse(root).code === dagCbor.code)
    await searchRoots(content, candidates, anySignal([signal, AbortSignal.timeout(SEARCH_MS)]))
    signal.throwIfAborted()
    for (const root of candidates) {
      // A root that this host has lost must not keep the tenant from replacing it.
      const bytes = await content.stored(CID.parse(root)).catch(() => undefined)
      const version = bytes && outlineIn(dagCbor.decode(bytes))?.lacks
      if (version !== undefined) found.set(root, version)
    }
    return found
  }

  async drop(roots: Iterable<string>): Promise<void> {
    for (const cid of roots)
      await this.#tenants.edit(this.#cell, (edit) => {
        if (!isHeld(edit.tree, this.#cell, this.#subject, cid)) return
        edit.drop(this.#subject, cid)
        edit.update({ freed: newMark(), dueAt: 0 })
      })
  }

  /** Keeps as much as fits: the listings, or only the head and the keys, or only the fact that a version is lacking. */
  async replace(others: readonly string[], head: HostedHead, from: string, signal: AbortSignal): Promise<void> {
    const { content, membership, cellState } = this.#node
    const [cell, subject] = [this.#cell, this.#subject]
    const earlier = await this.among(others, signal)
    if ([...earlier.values()].includes(head.version) || holdsOf(cellState!.tree, cell, subject).next().done) return
    const shared = await this.#node.load(sharedContent)
    const [lease, fetch] = [content.local.hold(), shared.suppliedBy(from, cell)]
    const put = async (blocks: CID[]): Promise<string> => {
      const bytes = dagCbor.encode({ lacks: head.version, sequence: head.sequence, blocks })
      const cid = CID.createV1(dagCbor.code, await sha256.digest(bytes))
      await content.put(cid, bytes, lease)
      await shared.give(cell, cid)
      return String(cid)
    }
    const admit = async (withTree: boolean): Promise<void> => {
      const blocks = await blocksOf(CID.parse(head.version), withTree, (cid) => fetch(cid, signal))
      await this.#tenants.admit(cell, subject, await put(blocks), from, signal)
    }
    try {
      const bare = await put([])
      await this.#tenants.edit(cell, (edit) => edit.hold(subject, bare, membership.self.peerId))
      await this.drop(earlier.keys())
      await admit(true).catch(() => admit(false))
      await this.drop([bare])
    } finally {
      lease.release()
    }
  }
}
