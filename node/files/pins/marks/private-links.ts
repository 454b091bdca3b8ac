// A host's copy, a glyph, a release and a pin of Helia are shared without a confirmation, although a stranger may have chosen their links.
import type { CID } from 'multiformats/cid'
import { pinOf } from '../../../../consensus/cell-state/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import { includesCell, type Audience } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { knownCells } from '../../../mesh/membership/index.ts'
import { followedLinks, isInline, isLeaf, traverse, type GetBlock } from '../../content/index.ts'
import { pinSharing } from '../optional.ts'

const MAX_BLOCKS = 1_048_576
const MAX_ASKED = 16
const UNREAD = new Uint8Array()

/**
 * Checks that a root does not lead an audience into another pin. It knows the roots of all pins of the cell, and all
 * blocks of the pins that this node holds. It fetches the blocks that have links. A light node knows neither, and checks nothing.
 *
 * @param hint - says how the owner can share the content nevertheless
 * @throws {CodedError} E_INVALID_INPUT, and as a fetch
 */
export async function requireNoPrivateLink(
  node: NodeContext,
  { root, audience, hint }: { root: CID; audience: Audience; hint: (link: CID) => string },
  signal: AbortSignal,
): Promise<void> {
  if (node.cellState === undefined || knownCells(node).every((cell) => cell === node.membership.self.cell)) return
  const [fetch, isPrivate, seen] = [node.content.fetching(), privacyTest(node, root, audience), new Set<string>()]
  const refuse = (why: string, link: CID): CodedError =>
    new CodedError('E_INVALID_INPUT', `${root} was not given to ${audience.join(', ')}, because ${why}`, {
      hint: hint(link),
    })
  const get: GetBlock = async (cid, ended) => {
    if (!cid.equals(root) && !isInline(cid) && (await isPrivate(cid, ended)))
      throw refuse(`it links to ${cid}, which is private content of this cell`, cid)
    return isLeaf(cid) ? UNREAD : fetch(cid, ended)
  }
  const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
    const links = isLeaf(cid) ? [] : followedLinks(cid, bytes)
    const unseen = links.filter((link) => seen.size < seen.add(keyOf(link.bytes)).size)
    if (seen.size > MAX_BLOCKS) throw refuse('it is too large to be checked for links to private content', root)
    return { output: [], children: unseen.map((link) => ({ cid: link, context: undefined })) }
  }
  await traverse({ cid: root, context: undefined }, { get, visit, signal }).next()
}

/** A block of another pin is no secret if the audience may read it already, or if another cell can send it. */
function privacyTest(node: NodeContext, root: CID, audience: Audience) {
  const { cellState, content, membership } = node
  const others = membership.members().filter(({ role, cell }) => role === 'full' && cell !== membership.self.cell)
  const readers = others.filter(({ cell }) => includesCell(audience, cell))
  const holders = [...new Set([...readers, ...others])].slice(0, MAX_ASKED).map(({ peerId }) => memberId(peerId))
  const fromOthers = content.fetching({ holders, isRemote: true, maySearch: () => false })
  const isPinnedBeside = content.local.pinnedBeside(root)
  return async (cid: CID, signal: AbortSignal): Promise<boolean> => {
    const isRoot = pinOf(cellState!.tree, `${cid.toV1()}`) !== undefined
    if (!isRoot && !(await isPinnedBeside(cid))) return false
    const shared = await node.load(pinSharing)
    if ((await Promise.all(audience.map((cell) => shared.isOpenTo(cell, cid)))).every(Boolean)) return false
    return fromOthers(cid, signal).then(
      () => false,
      (error: unknown) => codeOf(error) === 'E_CONTENT_NOT_FOUND' || Promise.reject(error),
    )
  }
}
