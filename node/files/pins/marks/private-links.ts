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
 * Checks that a root does not lead an audience into another pin. It fetches the blocks that have links, and asks
 * the other full nodes about the pins that they hold. A light node does not know the pins, and checks nothing.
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
  const [fetch, isSecret, seen] = [node.content.fetching(), secrecyTest(node, audience), new Set<string>()]
  const [isPinnedBeside, unknown] = [node.content.local.pinnedBeside(root), [] as CID[]]
  const refuse = (why: string, link: CID, first = ''): CodedError =>
    new CodedError('E_INVALID_INPUT', `${root} was not given to ${audience.join(', ')}, because ${why}`, {
      hint: first + hint(link),
    })
  async function refuseSecret(cid: CID, ended: AbortSignal): Promise<void> {
    if (await isSecret(cid, ended)) throw refuse(`it links to ${cid}, which is private content of this cell`, cid)
  }
  const get: GetBlock = async (cid, ended) => {
    if (!cid.equals(root) && !isInline(cid)) {
      const isPinned = pinOf(node.cellState!.tree, `${cid.toV1()}`) !== undefined || (await isPinnedBeside(cid))
      if (isPinned) await refuseSecret(cid, ended)
      else unknown.push(cid)
    }
    return isLeaf(cid) ? UNREAD : fetch(cid, ended)
  }
  const visit = (bytes: Uint8Array, { cid }: { cid: CID }) => {
    const links = isLeaf(cid) ? [] : followedLinks(cid, bytes)
    const unseen = links.filter((link) => seen.size < seen.add(keyOf(link.bytes)).size)
    if (seen.size > MAX_BLOCKS) throw refuse('it is too large to be checked for links to private content', root)
    return { output: [], children: unseen.map((link) => ({ cid: link, context: undefined })) }
  }
  await traverse({ cid: root, context: undefined }, { get, visit, signal }).next()
  if (unknown.length === 0) return
  const { found, away } = await (await node.load(pinSharing)).pinnedElsewhere(root, unknown, signal)
  for (const cid of found) await refuseSecret(cid, signal)
  const nodes = away.join(', ')
  for (const cid of away.length > 0 ? unknown : [])
    if (await isSecret(cid, signal))
      throw refuse(
        `it links to ${cid}, which may be private content on ${nodes}`,
        cid,
        `start ${nodes} and repeat the command, or else `,
      )
}

/** A block of another pin is no secret if the audience may read it already, or if another cell can send it. */
function secrecyTest(node: NodeContext, audience: Audience) {
  const { content, membership } = node
  const others = membership.members().filter(({ role, cell }) => role === 'full' && cell !== membership.self.cell)
  const readers = others.filter(({ cell }) => includesCell(audience, cell))
  const holders = [...new Set([...readers, ...others])].slice(0, MAX_ASKED).map(({ peerId }) => memberId(peerId))
  const fromOthers = content.fetching({ holders, isRemote: true, maySearch: () => false })
  return async (cid: CID, signal: AbortSignal): Promise<boolean> => {
    const shared = await node.load(pinSharing)
    if ((await Promise.all(audience.map((cell) => shared.isOpenTo(cell, cid)))).every(Boolean)) return false
    return fromOthers(cid, signal).then(
      () => false,
      (error: unknown) => codeOf(error) === 'E_CONTENT_NOT_FOUND' || Promise.reject(error),
    )
  }
}
