import { peerIdFromString } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import { seats } from '../../../../consensus/cell-state/index.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { shellWord, someOf } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { namesOf } from '../../../mesh/cell/index.ts'
import { EPOCH_PIN_NAME } from '../marks/marks.ts'
import type { PinStatusDocument } from '../schemas.ts'

const MAX_FOUND = 100
/** The other holders of a new pin get this many seconds to finish their copies. */
const PATIENCE_S = 3

/** @throws {CodedError} E_MEMBER_ONLY_COPY unless other members confirm a copy of each pin that this one may hold */
export async function requireOtherCopies(node: NodeContext, peerId: string, signal: AbortSignal): Promise<void> {
  const { cellState } = node
  const seated = cellState === undefined ? [] : seats(cellState.tree)
  // The cell refuses to remove its last member for a better reason.
  if (seated.length < 2 || !seated.some((seat) => seat.peerId === peerId)) return
  let found = await findOnlyCopies(node, peerId, signal)
  for (let waited = 0; waited < PATIENCE_S && found.length > 0; waited++) {
    await sleep(1000, signal)
    found = await findOnlyCopies(node, peerId, signal)
  }
  if (found.length === 0) return
  const pins = someOf(found.map(({ name, fileName, cid }) => name || fileName || cid))
  const word = shellWord(namesOf(node)(peerId))
  throw new CodedError('E_MEMBER_ONLY_COPY', `${word} may have the only copy of ${pins}`, {
    hint:
      `while ${word} and the other holders run, use \`kairos member drain ${word}\` and wait until \`kairos pin status\` ` +
      'shows other copies; if the machine or the content is lost for good, give --lost',
  })
}

async function findOnlyCopies(node: NodeContext, peerId: string, signal: AbortSignal): Promise<PinStatusDocument[]> {
  const found: PinStatusDocument[] = []
  for (let after: string | null | undefined; after !== null && found.length < MAX_FOUND;) {
    const page = { limit: 1000, local: false, ...(after !== undefined && { after }) }
    const { statuses, next } = await node.operations.pins.statuses({ withMemory: true }, page, signal)
    const depends = await Promise.all(statuses.map((status) => dependsOn(node, status, peerId, signal)))
    found.push(...statuses.filter((_, at) => depends[at]))
    after = next
  }
  return found
}

/**
 * Every full node has the epochs in its chain. A member may have content that is not allocated to it, because it has
 * added that content, or because repair has taken its pins while it was away.
 */
async function dependsOn(
  { content, network }: NodeContext,
  { cid, name, copies }: PinStatusDocument,
  peerId: string,
  signal: AbortSignal,
): Promise<boolean> {
  if (EPOCH_PIN_NAME.test(name) || copies.some((copy) => copy.peerId !== peerId && copy.status === 'pinned'))
    return false
  const own = copies.find((copy) => copy.peerId === peerId)?.status
  if (own === 'pin_error') return false
  const isAway = (): boolean => network.libp2p.getConnections(peerIdFromString(peerId)).length === 0
  if (own === 'pinned' || own === 'cluster_error' || isAway()) return true
  const get = content.fetch([], { members: [peerId], isReadOnly: true, maySearch: () => false })
  return get(CID.parse(cid), signal).then(
    () => true,
    (error: unknown) => codeOf(error) !== 'E_CONTENT_NOT_FOUND' || isAway(),
  )
}
