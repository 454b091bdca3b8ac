import { pinOf, type Tree } from '../../consensus/cell-state/index.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import { notInCell, type CellState } from '../cell/index.ts'
import type { RunningFeature } from '../host/feature.ts'
import type { NodeContext } from '../host/node-context.ts'
import { mayAccess } from '../http/rights.ts'
import type { ParamsOf } from '../http/route.ts'
import { serve, type Call } from '../http/serve.ts'
import { ipfs } from '../ipfs/index.ts'
import {
  cellForMarks,
  claimsOn,
  editClaims,
  claimDocumentOf,
  dropEndedMarks,
  follows,
  markedPin,
  publishesAll,
  resolveOwn,
  setMarks,
} from '../pins/index.ts'
import { Follower } from './follower.ts'
import { typedName } from './ipns/address.ts'
import { imports } from './ipns/commands.ts'
import type { IpnsNames } from './ipns/lookup.ts'
import type { Resolver } from './resolver.ts'
import * as route from './routes.ts'

/** Whether the name belongs to another cell or to an IPNS key, whose owner could make it point to private content. */
export function isForeignName(tree: Tree, name: string): boolean {
  return name.includes('/') || imports.get(tree, name) !== undefined
}

/** Pins that follow names. */
export function createFollowing(
  node: NodeContext,
  resolver: Resolver,
  ipns: IpnsNames,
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
      newest: async (name, signal) => {
        const cid = await resolver.newest(name, signal)
        if (cid !== undefined && publishesAll(cellState.tree, `@${name}`))
          await refuseNewOutside(node, name, cid, signal)
        return cid
      },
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
      serve(route.followName, (call) => follow({ node, cell: cell(), resolver, ipns }, call)),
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

/** A pin that publishes all of each version stays where it is when its name moves to content from outside. */
async function refuseNewOutside(node: NodeContext, name: string, cid: string, signal: AbortSignal): Promise<void> {
  const { held, next } = follows.get(node.cellState!.tree, name) ?? {}
  if (cid !== held && cid !== next) await resolveOwn(node, cid, signal)
}

async function follow(
  { node, cell, resolver, ipns }: { node: NodeContext; cell: CellState; resolver: Resolver; ipns: IpnsNames },
  { params: { name: asked, pin: options, ...marks }, signal }: Call<ParamsOf<typeof route.followName>>,
) {
  const { peerId: self } = node.membership.self
  await cell.read()
  if (marks.public !== undefined || marks.outside === true) await cellForMarks(cell)
  const name = resolver.called(asked)
  if (marks.outside === true) {
    ;(await node.load(ipfs)).requireSources()
    await ipns.fetchOutside(asked, signal)
  }
  const [[cid]] = await resolver.read(asked, { signal })
  await dropEndedMarks(cell, `@${name}`)
  const isPublic = marks.public ?? publishesAll(cell.tree, `@${name}`)
  if (isPublic && marks.outside !== true && !isForeignName(cell.tree, name)) await resolveOwn(node, cid, signal)
  // The node that fetches from outside should hold a copy, since it has the blocks anyway.
  const holder = marks.outside === true && pinOf(cell.tree, cid) === undefined && { allocations: [self] }
  const pin = await node.operations.pins.add(cid, { ...holder, ...options, follows: name }, signal)
  await setMarks({ cell, self }, `@${name}`, { ...marks, isForeign: isForeignName(cell.tree, name) })
  return markedPin(node, pin)
}
