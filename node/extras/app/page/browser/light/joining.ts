/** What the serving node does for this browser's membership. It is loaded when it is needed. */
import type { removePeer } from '../../../../../mesh/cell/routes.ts'
import type { inviteMember } from '../../../../../mesh/membership/routes.ts'
import type { showPeerOverview } from '../../../../../mesh/network/routes.ts'
import type { showId, showStatus } from '../../../../../ops/status/routes.ts'
import { ApiError, get, post, unshown } from '../api.ts'
import { t } from '../words.ts'
import { light } from './link.ts'

const TICKET_S = 300

const isForBrowsers = (address: string): boolean => /\/ws(\/p2p\/\w+)?$/.test(address)

/** Where this node and those that it knows listen for browsers. */
async function forBrowsers(): Promise<{ own: string[]; others: string[] }> {
  const [{ addresses }, { peers }] = await Promise.all([
    get<typeof showId>('/api/v1/id', {}),
    get<typeof showPeerOverview>('/api/v1/peers/overview', { limit: 1000 }),
  ])
  const others = peers.flatMap(({ peerId, addresses }) =>
    addresses.filter(isForBrowsers).map((address) => `${address}/p2p/${peerId}`),
  )
  return { own: addresses.filter(isForBrowsers), others }
}

/** One click: the node signs a ticket, and this browser makes its key and redeems it. */
export async function join(): Promise<void> {
  const { own, others } = await forBrowsers()
  if (own.length === 0)
    throw new ApiError(
      'E_LISTEN',
      t('This node does not listen for browsers.'),
      t('Add /ip4/127.0.0.1/tcp/0/ws to network.listen and restart the node'),
    )
  const { chain } = await get<typeof showStatus>('/api/v1/status', {})
  const { ticket } = await post<typeof inviteMember>('/api/v1/invite', { role: 'light', expiresInSeconds: TICKET_S })
  await light.ask({ do: 'join', ticket, at: own, addresses: others, checkpoint: `${chain.height}:${chain.cid}` })
}

/** Other nodes may have new addresses after a restart. The node that serves this page knows them. */
export async function meetOthers(): Promise<void> {
  const { own, others } = await forBrowsers()
  if (own.length > 0) await light.ask({ do: 'meet', addresses: [...own, ...others] })
}

/** The browser forgets its key in any case, but only the cell can stop counting it. */
export async function leave(peer: string, name: string): Promise<void> {
  await light.ask({ do: 'leave' })
  await post<typeof removePeer>('/api/v1/peers/rm', { peer, lost: true, reason: 'the browser has left' }).catch(
    ({ code, message }: ApiError) => {
      throw new ApiError(
        code,
        t('This browser has left, but the mesh still lists it: {0}', message),
        t('Run `{0}`.', `kairos peer rm ${name} --lost`),
      )
    },
  )
  // The cell cannot ask a browser for its data, and says so. But this one has kept none.
  unshown.length = 0
}
