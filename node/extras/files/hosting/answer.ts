import { CodedError } from '../../../../protocols/shared/errors.ts'
import { TokenBuckets } from '../../../../protocols/shared/token-bucket.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { servePeer } from '../../../base/http/peer-route.ts'
import type { Handler } from '../../../base/http/serve.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { wantedCopies } from '../../../files/pins/index.ts'
import type { Tenants } from './tenants.ts'
import type { Host } from './host.ts'
import * as routes from './peer-routes.ts'
import type { PinCopies } from './pin-copies.ts'
import { releasedOf, withReleased } from './released.ts'

const FINDS = { burst: 30, ratePerSecond: 0.5 }

export interface Parts {
  node: NodeContext
  state: CellState
  tenants: Tenants
  host: Host
  pinCopies: PinCopies
}

export function peerHandlers({ state, tenants, host, pinCopies }: Parts): Handler[] {
  const finds = new TokenBuckets(1024)
  const requireTenant = (cell: string) => tenants.welcome(cell)
  return [
    servePeer(routes.showAllowance, async (_, { cell }) => {
      const { spaceBytes, usedBytes } = await requireTenant(cell)
      return { spaceBytes, usedBytes, ...withReleased(state.tree, cell) }
    }),
    servePeer(routes.showReleased, (_, { cell }) => releasedOf(state.tree, cell) ?? null),
    servePeer(routes.showHolding, ({ params, signal }, { cell }) =>
      requireTenant(cell).then(() => host.status(cell, params, signal)),
    ),
    servePeer(routes.holdRoots, ({ params, signal }, peer) =>
      requireTenant(peer.cell).then(() => host.hold(peer, params, signal)),
    ),
    servePeer(routes.proveBlocks, ({ params }, peer) => requireTenant(peer.cell).then(() => host.prove(peer, params))),
    servePeer(routes.releaseRoots, async ({ params }, { cell }) => {
      await state.read()
      await host.release(cell, params.subject)
      return null
    }),
    servePeer(routes.findByKey, ({ params }, { peerId }) => {
      if (finds.take(peerId, FINDS, performance.now())) return host.find(params.key)
      throw new CodedError('E_HOST_BUSY', 'too many searches in this minute')
    }),
    servePeer(routes.placeCopies, ({ params, asker }) => pinCopies.place(params.cid, params, asker).then(() => null)),
    servePeer(routes.listCopies, ({ params }) =>
      params.subjects.flatMap((subject) => wantedCopies(state.tree, subject).toArray()),
    ),
  ]
}
