/** Tells a recovery what this cell holds as a host, beyond the heads that it has confirmed under first keys. */
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { z } from 'zod'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../../protocols/shared/token-bucket.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { hasLeftMesh } from '../../../../mesh/membership/index.ts'
import { foldersWithKey, hostClaimOf, hostedFolders, outlineIn } from '../../hosting/index.ts'
import { sharedContent } from '../../../../files/shared-content/index.ts'
import { provenKeys, readVersion, roleOf, type Get, type KeyProof } from '../format/index.ts'
import { subjectOf } from './records.ts'
import { MAX_KEPT_VERSIONS } from './schemas.ts'

const SEARCHES = { burst: 30, ratePerSecond: 0.5 }
const HELD_OF_FOLDER = 2
const BLOCK_MS = 3000

/** A `held` version is whole. The host had no room for a `lacking` one. `cell` is the tenant. */
export const hostedRow = z.object({
  state: z.enum(['held', 'lacking']),
  cell: z.string().max(64),
  version: z.string().max(128),
  sequence: z.int(),
})
export type HostedRow = z.output<typeof hostedRow>

type HostedFolder = ReturnType<typeof hostedFolders>[number]

interface Summary {
  /** The roots that the summary stands for. It is undefined if a read failed, which the next search repeats. */
  roots: string | undefined
  /** The public recovery key in hexadecimal, and the peer ids of all further keys that the folder has had. */
  keys: Set<string>
  rows: HostedRow[]
}

const delta = z.object({ version: z.string().max(128), at: z.number() })

/** Returns the version that a root completes or outlines. A host takes roots in their order, so it has those before it. */
async function versionOfRoot(root: string, get: Get): Promise<{ version: string; at: number; sequence?: number }> {
  const cid = CID.parse(root)
  if (cid.code !== dagCbor.code) return { version: root, at: 0 }
  const decoded = dagCbor.decode(await get(cid))
  const outline = outlineIn(decoded)
  return outline ? { version: outline.lacks, at: outline.sequence, sequence: outline.sequence } : delta.parse(decoded)
}

export class HostedVersions {
  readonly #node: NodeContext
  readonly #searches = new TokenBuckets(1024)
  readonly #summaries = new Map<string, Summary>()

  constructor(node: NodeContext) {
    this.#node = node
  }

  async find(keys: readonly string[], asker: string | undefined, signal: AbortSignal): Promise<HostedRow[]> {
    return (await this.#search(keys, asker, signal)).flatMap(({ rows }) => rows)
  }

  /** Lets a node fetch the folders whose recovery key it has proved. */
  async open(proof: KeyProof, asker: string, signal: AbortSignal): Promise<void> {
    const { cellState, membership, privateKey } = this.#node
    const keys = await provenKeys(proof, { asker, host: membership.self.peerId }, privateKey)
    const found = (await this.#search(keys, asker, signal)).map(({ folder }) => folder)
    // A host that has lost the newest versions still has the keys of its heads.
    const claims = [...found, ...foldersWithKey(cellState!.tree, keys)].map(({ cell, subject }) =>
      hostClaimOf(cell, subject),
    )
    await (await this.#node.load(sharedContent)).lend(asker, claims)
  }

  /** Lets an owner fetch a folder whose home cell has left. @returns the newest versions that are whole here */
  async openToOwner(id: string, asker: string, signal: AbortSignal): Promise<string[]> {
    const node = this.#node
    this.#limit(asker)
    const versions: string[] = []
    for (const folder of hostedFolders(node.cellState!.tree)) {
      if (folder.subject !== subjectOf(id) || !hasLeftMesh(node, folder.cell)) continue
      const held = (await this.#summarize(folder, signal)).rows.filter(({ state }) => state === 'held')
      const get: Get = (cid) => node.content.fetching({ silenceMs: BLOCK_MS })(cid, signal)
      const newest = held[0] && (await readVersion(get, held[0].version, id).catch(() => undefined))
      if (newest === undefined || roleOf(newest.access, asker) !== 'owner') continue
      await (await node.load(sharedContent)).lend(asker, [hostClaimOf(folder.cell, folder.subject)])
      versions.push(...held.map(({ version }) => version))
    }
    return versions.slice(0, MAX_KEPT_VERSIONS)
  }

  #limit(asker: string): void {
    if (asker !== this.#node.membership.self.peerId && !this.#searches.take(asker, SEARCHES, performance.now()))
      throw new CodedError('E_HOST_BUSY', 'too many searches in this minute')
  }

  /** It reads the state as this node has it, because a recovery must not depend on a quorum. */
  async #search(
    keys: readonly string[],
    asker: string | undefined,
    signal: AbortSignal,
  ): Promise<{ folder: HostedFolder; rows: HostedRow[] }[]> {
    if (asker !== undefined) this.#limit(asker)
    const all = new Map(hostedFolders(this.#node.cellState!.tree).map((one) => [`${one.cell}/${one.subject}`, one]))
    for (const name of this.#summaries.keys()) if (!all.has(name)) this.#summaries.delete(name)
    const found = []
    for (const [name, folder] of all) {
      const known = this.#summaries.get(name)
      const summary = known?.roots === folder.roots.join() ? known : await this.#summarize(folder, signal)
      this.#summaries.set(name, summary)
      if (keys.some((key) => summary.keys.has(key))) found.push({ folder, rows: summary.rows })
    }
    return found
  }

  async #summarize({ cell, roots }: HostedFolder, signal: AbortSignal): Promise<Summary> {
    const fetch = this.#node.content.fetching({ silenceMs: BLOCK_MS })
    const get: Get = (cid) => fetch(cid, signal)
    const summary: Summary = { roots: roots.join(), keys: new Set(), rows: [] }
    const found = []
    for (const root of roots) found.push(await versionOfRoot(root, get).catch(() => []))
    const newest = found.flat().sort((a, b) => b.at - a.at)
    if (newest.length < roots.length) summary.roots = undefined
    const { held = [], lacking = [] } = Object.groupBy(newest, (one) =>
      one.sequence === undefined ? 'held' : 'lacking',
    )
    for (const { version, sequence } of [...lacking.slice(0, 1), ...held.slice(0, HELD_OF_FOLDER)]) {
      const read = await readVersion(get, version).catch(() => undefined)
      if (sequence !== undefined) summary.rows.push({ state: 'lacking', cell, version, sequence })
      else if (read !== undefined) summary.rows.push({ state: 'held', cell, version, sequence: read.sequence })
      else summary.roots = undefined
      if (read === undefined) continue
      summary.keys.add(read.access.recoveryKey.toHex())
      for (const { peerId } of read.access.issued) summary.keys.add(peerId)
    }
    signal.throwIfAborted()
    return summary
  }
}
