import { rosterEntry, seats, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { Right } from '../../../../protocols/admission/index.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { asRisk, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isAway, namesOf, originOf } from '../../../mesh/cell/index.ts'
import * as loss from './losses.ts'

export function create(node: NodeContext): RunningFeature {
  return { checks: async () => (await findings(node)).map(asRisk) }
}

async function findings(node: NodeContext): Promise<Finding[]> {
  const { cell, cellState, membership, chain, content } = node
  const self = membership.self.peerId
  if (cell === undefined || cellState === undefined) {
    const { pinned } = (await content.local.stat()).pins
    const remedy = 'Pin the content in a cell too: run `kairos pin add CID` on a full node.'
    return [loss.content({ count: pinned, example: undefined, isPartial: false, remedy })]
  }
  const { voters, sleepers } = cell.status
  // Other checks report a node that has not joined its cell or has no chain yet.
  if (voters.length === 0) return []
  const [single, validators] = await Promise.all([
    singleCopies(node, cellState.tree),
    chain.validators().catch(() => undefined),
  ])
  const away = voters.filter((peerId) => isAway(node, peerId)).map(namesOf(node))
  return [
    invitations(node, cellState.tree),
    founding(node, cellState.tree),
    loss.quorum(voters.length, voters.includes(self), sleepers !== undefined, away),
    ...(validators === undefined ? [] : [loss.chain(validators, membership.self.cell)]),
    loss.content(single),
  ]
}

function hasRight({ membership }: NodeContext, tree: Tree, peerId: string, right: Right): boolean {
  return rosterEntry(tree, originOf(membership), peerId)?.rights.includes(right) === true
}

/** Of other cells, this node knows only the rights that the genesis or a certificate gives. */
function founding(node: NodeContext, tree: Tree): Finding {
  const { membership, chain } = node
  const { self } = membership
  const own = seats(tree).map(({ peerId, sleeps }) => ({ peerId, sleeps, has: hasRight(node, tree, peerId, 'found') }))
  const foreign = chain.state.operators
    .flatMap(({ cell, members }) => (cell === self.cell ? [] : members.map(peerIdOf)))
    .filter((peerId) => membership.member(peerId)?.rights.includes('found'))
  const holders = [...own.filter(({ has }) => has).map(({ peerId }) => peerId), ...foreign]
  const next = own.find(({ has, sleeps }) => !has && !sleeps)?.peerId
  return loss.founding(holders.map(namesOf(node)), next && namesOf(node)(next))
}

function invitations(node: NodeContext, tree: Tree): Finding {
  const { self } = node.membership
  const mayInvite = (peerId: string): boolean => hasRight(node, tree, peerId, 'issue')
  const others = seats(tree).flatMap(({ peerId }) => (peerId === self.peerId ? [] : [peerId]))
  const issuers = others
    .filter(mayInvite)
    .map((peerId) => ({ name: namesOf(node)(peerId), isAway: isAway(node, peerId) }))
  return loss.invitations(
    mayInvite(self.peerId),
    issuers,
    others.length > 0,
    hasRight(node, tree, self.peerId, 'found'),
  )
}

async function singleCopies({ pins }: NodeContext, tree: Tree): Promise<loss.SingleCopies> {
  const { onlyHere, isPartial } = await pins!.census!()
  const remedy =
    seats(tree).length > 1
      ? '`kairos pin status CID` shows the other holders. Ask for more copies with `kairos pin add CID --rmin 2`, or keep a backup.'
      : 'Add a full node, or keep a backup from `kairos backup -o FILE`.'
  return { count: onlyHere.length, example: onlyHere[0], isPartial, remedy }
}
