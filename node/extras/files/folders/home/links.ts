/** The links to files, on a full node of the home cell: their records, and the bytes that anybody may fetch for them. */
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { generationOf, pinOf, requestOf, type Tree } from '../../../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'
import { readsAllContent } from '../../../../mesh/membership/index.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { CellState } from '../../../../mesh/cell/index.ts'
import { requireOrigin } from '../../../mesh/https/index.ts'
import { ClaimEdit, claimsOn, pinChangesOf, withClaim, without } from '../../../../files/pins/index.ts'
import { leavesOf, linkIdOf, linkRootCodec } from '../format/index.ts'
import { folderLink, folderLinks, folders, MAX_CELL_LINKS, MAX_FOLDER_LINKS, type Link } from './commands.ts'
import { getterOf, holdersOfHead, requireAwake } from './commits.ts'
import { linksBelow, type Get } from './deltas.ts'
import { MAX_ROUNDS, roleOf, subjectOf } from './records.ts'
import type { FolderAnswers, FolderRequest } from './schemas.ts'
import type { SharedBlocks } from './shared-blocks.ts'

const SENT_BYTES = 65_536
const CACHED_ROOTS = 8

type LinkRequest = Extract<FolderRequest, { op: 'link' }>

const notOfFolder = (): CodedError =>
  new CodedError('E_FOLDER_INVALID', 'the link names content that the folder does not have', {
    hint: 'if the file has just been changed or pruned, repeat the command',
  })

export class Links {
  readonly #node: NodeContext
  readonly #cell: CellState
  readonly #shared: SharedBlocks
  /** The pieces of the links that were fetched last, by root. */
  readonly #pieces = new BoundedMap<string, string[]>(CACHED_ROOTS)

  constructor(node: NodeContext, shared: SharedBlocks) {
    this.#node = node
    this.#cell = node.cellState!
    this.#shared = shared
  }

  list(id: string): FolderAnswers['links'] {
    return this.#of(id)
      .filter(([, link]) => !this.#hasEnded(link, this.#node.clock.latest()))
      .map(([cid, { by, created, expires, label }]) => ({ cid, by, created, expires, label }))
  }

  /** The request can be repeated, because a link that exists stays as it is. */
  async add(request: LinkRequest, by: string, signal: AbortSignal): Promise<FolderAnswers['link']> {
    const { id, root, label, lifetimeMs } = request
    const { clock, content, membership } = this.#node
    requireAwake(this.#node)
    if (clock.isUnconfirmed)
      throw new CodedError('E_CLOCK_UNTRUSTED', `the clock of ${membership.self.name} is unconfirmed`, {
        hint: suggest`a link needs a confirmed clock to expire on time; run ${elsewhere('time')} on that node`,
      })
    const { origin } = await requireOrigin(this.#node, signal)
    const lease = content.local.hold()
    try {
      const fetch = getterOf(this.#node, id, signal, by)
      const cid = await this.#verify(request, by, (block) => lease.add(block).then(() => fetch(block)), signal)
      await this.sweep()
      const { cell } = membership.member(by) ?? membership.self
      const created = Math.floor(clock.now())
      const link = { folder: id, root, label, by, cell, created, expires: created + lifetimeMs }
      await this.#change(cid, (known) => (known === undefined ? link : undefined))
      const agreed = folderLinks.get(this.#cell.tree, cid)
      if (agreed?.root !== root || agreed.folder !== id) throw notOfFolder()
      return { origin, created: agreed.created, expires: agreed.expires }
    } catch (error) {
      if (codeOf(error) !== 'E_FEATURE_FULL') throw error
      const limits = `a folder can have ${MAX_FOLDER_LINKS} links at a time, and a cell ${MAX_CELL_LINKS}`
      throw new CodedError('E_FOLDER_LIMIT', limits, {
        hint: `revoke one with ${kairos('folder unlink')}`,
        cause: error,
      })
    } finally {
      lease.release()
    }
  }

  revoke(id: string, cid: string): Promise<void> {
    return this.#change(cid, (known) => (known?.folder === id ? null : undefined))
  }

  /** Forgets the links of one folder or of all that have ended, and releases their pieces. */
  async sweep(id?: string): Promise<void> {
    const hasEnded = (link: Link | undefined): boolean =>
      link !== undefined && this.#hasEnded(link, this.#node.clock.earliest())
    for (const [cid] of this.#of(id)) await this.#change(cid, (known) => (hasEnded(known) ? null : undefined))
  }

  /**
   * Returns the manifest of a link, or one of its pieces. The read needs a quorum, so no node serves a revoked link.
   *
   * @returns undefined if the link has ended, has never existed, or has no such piece
   */
  async read(
    cid: string,
    part: 'manifest' | number,
    signal: AbortSignal,
  ): Promise<AsyncIterable<Uint8Array> | undefined> {
    await this.#cell.read()
    const link = folderLinks.get(this.#cell.tree, cid)
    if (link === undefined || this.#hasEnded(link, this.#node.clock.latest())) return undefined
    const fetch = this.#node.content.fetch([], { members: pinOf(this.#cell.tree, link.root)?.allocations ?? [] })
    const get: Get = (block) => fetch(block, signal)
    const file = part === 'manifest' ? cid : (await this.#piecesOf(link.root, get))[part]
    return file === undefined ? undefined : bytesOf(await leavesOf(get, file), get)
  }

  async #piecesOf(root: string, get: Get): Promise<string[]> {
    const pieces = this.#pieces.get(root) ?? linkRootCodec.decode(await get(CID.parse(root))).pieces.map(String)
    this.#pieces.renew(root, pieces)
    return pieces
  }

  #of(id: string | undefined): (readonly [cid: string, link: Link])[] {
    return [...folderLinks.entries(this.#cell.tree)].filter(([, { folder }]) => folder === (id ?? folder))
  }

  #hasEnded({ folder, root, by, cell, expires, index }: Link, now: number): boolean {
    const { tree } = this.#cell
    return (
      expires <= now ||
      folders.get(tree, folder)?.isRemoved !== false ||
      roleOf(tree, folder, by) !== 'owner' ||
      this.#node.membership.isRevoked(by, cell) ||
      // A recovery or a restore may have lost the link's revocation.
      index <= (generationOf(tree)?.index ?? 0) ||
      !isClaimed(tree, root, folder)
    )
  }

  /** A device must not publish other blocks of the cell by naming them. @returns the CID of the manifest */
  async #verify({ id, root }: LinkRequest, by: string, get: Get, signal: AbortSignal): Promise<string> {
    const { content, membership } = this.#node
    const getOwn: Get = async (cid) => {
      const mayRead = readsAllContent(membership, by) && (await content.mayServe(by, cid))
      if (mayRead || (await content.isHeldBy(by, cid, signal))) return get(cid)
      throw notOfFolder()
    }
    const { manifest, pieces } = linkRootCodec.decode(await getOwn(CID.parse(root)))
    if (manifest.code !== RAW || manifest.version !== 1) throw notOfFolder()
    await getOwn(manifest)
    const isOfFolder = await this.#shared.blocksOf(id)
    if (!pieces.every(isOfFolder)) throw notOfFolder()
    const leaves = await linksBelow(pieces, get, async () => undefined)
    if (!leaves.values().every((leaf) => leaf.code === RAW && isOfFolder(leaf))) throw notOfFolder()
    return String(manifest)
  }

  /** @param plan - returns the new record, null to remove the known one, or undefined to change nothing */
  async #change(cid: string, plan: (known: Link | undefined) => Omit<Link, 'index'> | null | undefined): Promise<void> {
    const self = this.#node.membership.self.peerId
    for (let round = 1; ; round++) {
      const known = folderLinks.get(this.#cell.tree, cid)
      const link = plan(known)
      if (link === undefined) return
      const { root, folder, expires } = link ?? known!
      const [edit, by] = [new ClaimEdit(this.#cell.tree), subjectOf(folder)]
      const pin = edit.get(root)
      const name = `link ${linkIdOf(cid)}`
      // This node has the manifest, and the holders of the head have the pieces.
      const allocations = [...new Set([self, ...holdersOfHead(this.#cell.tree, folder)])]
      if (link !== null) edit.put(root, withClaim(pin, by, { expires, ...(!pin && { name, allocations }) }))
      else if (pin !== undefined)
        edit.put(
          root,
          without(pin, (claim) => claim.by === by),
        )
      try {
        return void (await this.#cell.submit(requestOf(folderLink, { cid, link, pins: pinChangesOf(edit, self) })))
      } catch (error) {
        if (codeOf(error) !== 'E_PIN_CHANGED' || round === MAX_ROUNDS) throw error
      }
      await this.#cell.read()
    }
  }
}

/** The parts are small, so that a slow visitor holds one block in memory and not the next one too. */
async function* bytesOf(leaves: readonly CID[], get: Get): AsyncGenerator<Uint8Array> {
  for (const leaf of leaves) {
    const bytes = await get(leaf)
    for (let at = 0; at < bytes.length; at += SENT_BYTES) yield bytes.subarray(at, at + SENT_BYTES)
  }
}

/** The operator of the home cell can end any link by removing the claims on its root. */
function isClaimed(tree: Tree, root: string, folder: string): boolean {
  const pin = pinOf(tree, root)
  return pin !== undefined && claimsOn(tree, pin).some(({ by }) => by === subjectOf(folder))
}
