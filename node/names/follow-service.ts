import { pinOf } from '../../consensus/cell-state/index.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { notInCell } from '../cell/index.ts'
import type { RunningFeature } from '../host/feature.ts'
import type { NodeContext } from '../host/node-context.ts'
import { mayAccess } from '../http/rights.ts'
import { serve } from '../http/serve.ts'
import { claimsOn, editClaims, claimDocumentOf, follows } from '../pins/index.ts'
import { Follower } from './follower.ts'
import { typedName } from './ipns/address.ts'
import type { Resolver } from './resolver.ts'
import * as route from './routes.ts'

/** Pins that follow names. */
export function createFollowing(
  node: NodeContext,
  resolver: Resolver,
): Required<Pick<RunningFeature, 'tasks' | 'handlers'>> {
  const { cellState, membership, operations } = node
  const { pins } = operations
  const cell = () => {
    if (cellState === undefined) throw notInCell(node)
    return cellState
  }
  const follower =
    cellState &&
    new Follower({
      cell: cellState,
      self: membership.self.peerId,
      pins,
      newest: (name, signal) => resolver.newest(name, signal),
      log: node.log.forComponent('kairos:names'),
    })
  return {
    tasks: follower === undefined ? [] : [follower.task],
    handlers: [
      serve(route.listFollowed, async function* ({ params, caller }) {
        if (params.stale !== true) await cell().read()
        for (const [name, { held, next }] of follows.entries(cell().tree))
          if (mayAccess(caller, 'name.read', name)) yield { name: typedName(name), held, next }
      }),
      serve(route.followName, async ({ params: { name: asked, pin: options }, signal }) => {
        await cell().read()
        const name = resolver.called(asked)
        const [[cid]] = await resolver.read(asked, signal)
        return pins.add(cid, { ...options, follows: name }, signal)
      }),
      serve(route.unfollowName, async ({ params: { name: asked } }) => {
        await cell().read()
        const name = resolver.called(asked)
        const follow = follows.get(cell().tree, name)
        if (follow === undefined)
          throw new CodedError('E_NAME_NOT_FOLLOWED', `no pin follows ${name}`, {
            hint: '`kairos name followed` lists the names that pins follow',
          })
        await editClaims({ cell: cell(), self: membership.self.peerId }, (edit) => edit.unfollow(name))
        const pin = pinOf(cell().tree, follow.held)
        const remaining = pin && { remaining: claimsOn(cell().tree, pin).map(claimDocumentOf) }
        return {
          name: typedName(name),
          held: follow.held,
          next: follow.next,
          isPinned: pin !== undefined,
          ...remaining,
        }
      }),
    ],
  }
}
