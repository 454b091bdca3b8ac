import { pinOf, type Tree } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { notInCell, type CellState } from '../../mesh/cell/index.ts'
import { hasLeftMesh } from '../../mesh/membership/index.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { Finding } from '../../base/host/findings.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork, type Asker, type Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand, mayAccess } from '../../base/http/rights.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../base/http/serve.ts'
import {
  asShown,
  byName,
  cellForMarks,
  ClaimEdit,
  claimOf,
  claimDocumentOf,
  claimsOn,
  dropEndedMarks,
  editClaims,
  follows,
  liftLimit,
  markedPin,
  marksAskedBy,
  outsideIpfs,
  publicMarks,
  publishesAll,
  requireMayGive,
  requireOwnersRights,
  requirePublishable,
  setMarks,
  type ChangeValidator,
} from '../pins/index.ts'
import { agreedNames } from '../pins/index.ts'
import { Follower } from './follower.ts'
import { typedName } from './ipns/address.ts'
import { imports } from './ipns/commands.ts'
import type { IpnsNames } from './ipns/lookup.ts'
import { isAwaited } from './keepers.ts'
import { PublicGate } from './public-gate.ts'
import type { Resolver } from './resolver.ts'
import type * as routes from './routes.ts'

/** Turns an added name into a set one, because something is about to rely on it. @throws {CodedError} E_NAME_UNKNOWN */
export type MakeSet = (name: string, asker: Asker) => Promise<void>

/** Whether the name belongs to another cell or to an IPNS key, whose owner could make it point to private content. */
export function isForeignName(tree: Tree, name: string): boolean {
  return name.includes('/') || imports.get(tree, name) !== undefined
}

/** Pins that follow names. */
export function createFollowing(
  node: NodeContext,
  resolver: Resolver,
  ipns: IpnsNames,
  makeSet: MakeSet,
): Required<Pick<RunningFeature, 'tasks'>> & { checks(): Finding[]; serveRoutes(route: typeof routes): Handler[] } {
  const { cellState, membership, operations } = node
  const { pins } = operations
  const cell = () => {
    if (cellState === undefined) throw notInCell(node)
    return cellState
  }
  const gate = new PublicGate(node)
  const follower =
    cellState &&
    new Follower({
      cell: cellState,
      self: membership.self.peerId,
      pins,
      newest: (name, signal) => resolver.newest(name, ownWork(signal)),
      gate,
      mayLeave: async (name, held) => !isAwaited(cellState.tree, name, held, (one) => hasLeftMesh(node, one)),
      log: node.log.forComponent('kairos:names'),
    })
  return {
    tasks: follower === undefined ? [] : [follower.task],
    checks: () =>
      follower === undefined ? [] : [...gate.findings(), ...follower.findings((cell) => hasLeftMesh(node, cell))],
    serveRoutes: (route) => [
      serve(route.listFollowed, async function* ({ params, caller }) {
        if (params.stale !== true) await cell().read()
        for (const [name, { held, next }] of follows.entries(cell().tree))
          if (mayAccess(caller, 'name.read', name)) yield { name: typedName(name), held, next }
      }),
      serve(route.followName, (call) => follow({ node, cell: cell(), resolver, ipns, makeSet }, call)),
      serve(route.unfollowName, async ({ params: { name: asked }, caller }) => {
        await cell().read()
        const name = resolver.called(asked)
        const follow = follows.get(cell().tree, name)
        if (follow === undefined)
          throw new CodedError('E_NAME_NOT_FOLLOWED', `no pin follows ${name}`, {
            hint: `${kairos('name followed')} lists the names that pins follow`,
          })
        const vet = vetOfUnfollow(node, caller, name)
        await editClaims({ cell: cell(), self: membership.self.peerId, vet }, (edit) => edit.unfollow(name))
        const pin = pinOf(cell().tree, follow.held)
        const remaining = pin && {
          remaining: asShown(cell().tree, pin.cid, claimsOn(cell().tree, pin)).map(claimDocumentOf),
        }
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

/** The name may be that of a model, which loses nothing if its name has been removed already. */
function vetOfUnfollow({ pins, cellState }: NodeContext, caller: Caller, name: string): ChangeValidator {
  return async (changes) => {
    requireOwnersRights(caller, changes)
    if (agreedNames.get(cellState!.tree, name) !== undefined) await pins?.removals?.note(changes)
  }
}

async function follow(
  {
    node,
    cell,
    resolver,
    ipns,
    makeSet,
  }: { node: NodeContext; cell: CellState; resolver: Resolver; ipns: IpnsNames; makeSet: MakeSet },
  { params: { name: asked, pin: wanted, ...given }, caller, signal, asker }: Call<ParamsOf<typeof routes.followName>>,
) {
  const { peerId: self } = node.membership.self
  const marks = marksAskedBy(caller, given)
  await cell.read()
  if (marks.public !== undefined || marks.outside === true) cellForMarks(cell)
  const name = resolver.called(asked)
  if (marks.outside === true) {
    ;(await node.load(outsideIpfs)).requireSources()
    await ipns.fetchOutside(asked, asker)
  }
  if (!name.includes('/')) await makeSet(name, asker)
  const { cid } = (await resolver.history(asked, { limit: 1 }, asker)).versions[0]!
  const key = `@${name}`
  await dropEndedMarks(cell, key)
  const held = follows.get(cell.tree, name)?.held
  const expires = held !== undefined && claimOf(new ClaimEdit(cell.tree).get(held), byName(name))?.expires !== undefined
  const options = expires ? { expiresInSeconds: 'never' as const, ...wanted } : wanted
  const setsTerms = options.mode !== undefined || options.expiresInSeconds !== undefined
  if (setsTerms && publicMarks.get(cell.tree, key) !== undefined) demand(caller, 'pin.public', ALL_RESOURCES)
  const isForeign = isForeignName(cell.tree, name)
  if (isForeign && marks.confirmPublic === true)
    throw new CodedError('E_INVALID_INPUT', `${asked} is somebody else's name, so its versions cannot be confirmed`, {
      hint: `follow it with --outside --public, or confirm one version: ${kairos(`pin add ${cid} --confirm-public`, '')}`,
    })
  const wasWhole = publishesAll(cell.tree, key)
  if ((marks.public ?? wasWhole) && marks.outside !== true && marks.confirmPublic !== true && !isForeign) {
    // The version that the name still holds becomes public too.
    for (const version of new Set([cid, wasWhole ? cid : (held ?? cid)])) {
      if (!wasWhole) await requireMayGive(node, version, asker, { act: 'publishing', path: key })
      await requirePublishable(node, version, signal)
    }
  }
  // A mark that ends or limits the publication goes first, because the name is about to claim an unchecked version.
  if (wasWhole && (marks.public === false || marks.outside === true))
    await setMarks({ cell, self }, key, { ...marks, isForeign })
  // The node that fetches from outside should hold a copy, since it has the blocks anyway.
  const holder = marks.outside === true && pinOf(cell.tree, cid) === undefined && { allocations: [self] }
  const claim = { ...holder, ...options, follows: name, publishes: true, marksPublic: marks.public === true }
  if (isForeign) await node.content.guardOf(asker)?.noteForeign(name, signal)
  const pin = await node.operations.pins.add(cid, claim, asker)
  await setMarks({ cell, self }, key, { ...marks, isForeign })
  if (marks.confirmPublic === true) await liftLimit(cell, cid)
  return markedPin(node, pin)
}
