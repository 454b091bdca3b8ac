import { CID } from 'multiformats/cid'
import { pinOf } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { PRIVATE, type Audience } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { MAX_SHARES, parseAudience, setShare, shares, sharesOfKind } from '../../mesh/shares/index.ts'
import { claimsOn, OWNER, requireNoPrivateLink, sharingRisk } from '../pins/index.ts'
import type { sharePin } from './routes.ts'

const SWEPT_AT_ONCE = 64

/** Shares the owner's claim as it is now. Whoever widens or prolongs the claim later must share it again. */
export async function setPinShare(
  node: NodeContext,
  { cid, share, confirm, checkLinks }: ParamsOf<typeof sharePin>,
  signal: AbortSignal,
): Promise<Audience> {
  const [cell, audience] = [node.cellState!, parseAudience(node.membership, share)]
  await cell.read()
  const pin = pinOf(cell.tree, cid)
  const claim = pin && claimsOn(cell.tree, pin).find(({ by }) => by === OWNER)
  if (pin === undefined || claim === undefined)
    throw new CodedError('E_PIN_UNKNOWN', `the owner has not pinned ${cid}, so it cannot be shared`, {
      hint: `run ${kairos(`pin add ${cid} --share ${share.join(',')}`)}`,
    })
  const risk = confirm || audience.length === 0 ? undefined : await sharingRisk(node, cid, signal)
  if (risk !== undefined)
    throw new CodedError('E_INVALID_INPUT', `${cid} is pinned but not shared: ${risk}`, {
      hint: `check it with ${kairos(`ls ${cid}`)}, and as the owner repeat the command with --confirm-share`,
    })
  const hint = (link: CID): string =>
    `if those cells may read the linked content, run ${kairos(`pin add ${link} --share ${audience}`)} first`
  if (checkLinks === true && claim.mode === 'recursive')
    await requireNoPrivateLink(node, { root: CID.parse(cid), audience, hint }, signal)
  await sweep(node)
  const terms = {
    ...(claim.mode === 'direct' && { isDirect: true as const }),
    ...(claim.expires && { expires: claim.expires }),
  }
  await setShare(cell, { kind: 'pin', name: cid, audience, created: pin.created, ...terms })
  return audience
}

/** The share of a pin that is gone has no effect, but it takes room. */
async function sweep({ cellState }: NodeContext): Promise<void> {
  const { tree } = cellState!
  if (shares.use(tree).keys < MAX_SHARES / 2 || shares.use(tree).keys % SWEPT_AT_ONCE !== 0) return
  const ended = sharesOfKind(tree, 'pin').filter(({ name, created }) => pinOf(tree, name)?.created !== created)
  await Promise.all(
    ended.take(4 * SWEPT_AT_ONCE).map(({ name }) => setShare(cellState!, { kind: 'pin', name, audience: PRIVATE })),
  )
}
