import { setImmediate } from 'node:timers/promises'
import { pins, rosterEntry, seats, type Tree } from '../../../../consensus/cell-state/index.ts'
import type { Right } from '../../../../protocols/admission/index.ts'
import { peerIdOf } from '../../../../protocols/shared/peer-of-key.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import { asRisk, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { isAway, namesOf, originOf } from '../../../mesh/cell/index.ts'
import * as loss from './losses.ts'

/** One check reads at most this many pins, and lets other work run after each batch. */
const MAX_PINS = 20_000
const BATCH = 512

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
  const validators = await chain.validators().catch(() => undefined)
  const away = voters.filter((peerId) => isAway(node, peerId)).map(namesOf(node))
  return [
    invitations(node, cellState.tree),
    founding(node, cellState.tree),
    loss.quorum(voters.length, voters.includes(self), sleepers !== undefined, away),
    ...(validators === undefined ? [] : [loss.chain(validators, membership.self.cell)]),
    loss.content(await singleCopies(cellState.tree, self)),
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

async function singleCopies(tree: Tree, self: string): Promise<loss.SingleCopies> {
  const standing = new Set(seats(tree).map(({ peerId }) => peerId))
  const remedy =
    standing.size > 1
      ? 'Ask for more copies with `kairos pin add CID --rmin 2`, or keep a backup with `--content`.'
      : 'Add a full node, or keep a backup with the content: `kairos backup --secrets --content -o FILE`.'
  const found: loss.SingleCopies = { count: 0, example: undefined, isPartial: false, remedy }
  let looked = 0
  for (const { cid, name, allocations, metadata } of pins(tree)) {
    if (++looked > MAX_PINS) return { ...found, isPartial: true }
    if (looked % BATCH === 0) await setImmediate()
    const holders = allocations.filter((peerId) => standing.has(peerId))
    // The cell pins epochs by itself; they are no content that a user would miss.
    if (holders.length !== 1 || holders[0] !== self || metadata['kind'] === 'epochs') continue
    found.count += 1
    found.example ??= name || cid
  }
  return found
}
