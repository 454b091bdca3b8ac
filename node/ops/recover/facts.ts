import { existsSync } from 'node:fs'
import { z } from 'zod'
import { hasDiverged, mayBeAbandoned } from '../../../consensus/chain/participation/machine.ts'
import { decidesAlone, isVersion9 } from '../../../consensus/chain/sites.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { isAway, isNewcomer, listEstranged, namesOf } from '../../mesh/cell/index.ts'
import {
  changeToAccept,
  findOwnWords,
  listWaitingForApproval,
  type ValidatorsDocument,
} from '../../mesh/chain/index.ts'
import { TOLERATED_AHEAD_MS } from '../../mesh/time/index.ts'
import { givenFound, isStranded, listRefusals, rankOf } from '../../mesh/membership/index.ts'
import { scopeOf } from '../../mesh/network/index.ts'
import { loadRescue } from '../../base/host/rescue.ts'
import { mayHaveJoinedSince } from './diagnose-trust.ts'
import { formerKeyFile } from './exports/files.ts'
import { lineAddress, MAX_LINE_ADDRESSES } from './line.ts'
import type { CellFacts, ChainFacts, RunningFacts } from './routes.ts'
import { storedCell } from './stored-cell.ts'
import { listUnfinished } from './unfinished-facts.ts'

const ASK_TIMEOUT_MS = 5_000
const fellowCell = z
  .object({ leader: z.string().max(128).nullable(), appliedIndex: z.int().min(0), role: z.string() })
  .transform(({ role, ...view }) => ({ ...view, isJoining: role === 'none' && view.appliedIndex === 0 }))
const fellowStatus = z.object({ cells: z.array(fellowCell) })

export async function gatherFacts(
  node: NodeContext,
  exports: Pick<RunningFacts, 'exports' | 'isExportDue'>,
): Promise<RunningFacts> {
  const { membership, network, clock, operations } = node
  const { peerId, name, cell: cellName } = membership.self
  // A status may be half a minute old, and the command looks again before it acts.
  if (isAbandoned(node)) network.refreshStatus()
  const [cell, chain] = [await cellFacts(node), await chainFacts(node)]
  const words = findOwnWords(node)
  const twins = [...(network.ownTwinSeenBy.length > 0 ? [peerId] : []), ...network.twins]
  const isCellInFuture = cell !== null && Date.parse(cell.changed) > clock.system() + TOLERATED_AHEAD_MS
  const connected = network.libp2p
    .getPeers()
    .map(String)
    .filter((one) => membership.member(one)?.role === 'full')
  return {
    meshId: membership.meshId,
    self: { peerId, name, cell: cellName },
    uptimeMs: 1000 * (await operations.status()).uptimeSeconds,
    clock: {
      system: new Date(clock.system()).toISOString(),
      isUnconfirmed: clock.jumpMs > 0,
      isBehindRecords: isCellInFuture || chain.isInFuture,
    },
    unfinished: listUnfinished(node),
    twins: twins.map((one) => named(node, one)),
    cell,
    chain,
    contact: { key: peerId, addresses: listOwnAddresses(node), checkpoint: await node.chain.trust.checkpoint() },
    connected,
    awaitingVote: connected.filter((one) => membership.awaitsVote(one)),
    ...(words && { words }),
    requests: listWaitingForApproval(node),
    carried: membership.verifier.carried.all.map((key) => key.peerId),
    refusals: listRefusals(node),
    ...exports,
    forgottenOperator: await findForgottenOperator(node),
    sendersAhead: listSendersAhead(node),
    isStranded: isStranded(node),
    hasFormerKey: existsSync(formerKeyFile(node.paths)),
  }
}

/** A node that was restored from before another operator joined takes itself for alone, and continues the chain. */
export async function findForgottenOperator(node: NodeContext): Promise<string | null> {
  const { chain, membership, network } = node
  const { operators, recovery } = chain.state
  if (!decidesAlone(chain.state, membership.self.cell) || !recovery) return null
  const senders = membership.verifier.carried.all.filter(
    ({ peerId, cell }) =>
      !operators.some((one) => one.cell === cell) && !isAway(node, peerId) && network.status(peerId),
  )
  const removed = senders.length === 0 ? [] : (await chain.recovery.status()).recoveries.flatMap((one) => one.removed)
  return senders.find(({ cell }) => !removed.includes(cell))?.cell ?? null
}

/** A node that joined after a recovery cannot pass it on, so only a checkpoint leads to its epochs. */
function listSendersAhead(node: NodeContext): RunningFacts['sendersAhead'] {
  const { chain, membership } = node
  if (!chain.participation.state.isStuck) return []
  return membership.verifier.carried.all.flatMap(({ peerId, cell, checkpoint = '' }) =>
    Number.parseInt(checkpoint) > chain.state.height && !isAway(node, peerId) ? { cell, checkpoint } : [],
  )
}

function listOwnAddresses({ network, membership }: NodeContext): string[] {
  return network.libp2p
    .getMultiaddrs()
    .toSorted((a, b) => rankOf(scopeOf(a)) - rankOf(scopeOf(b)))
    .map((address) => address.toString().replace(`/p2p/${membership.self.peerId}`, ''))
    .filter((address) => lineAddress.safeParse(address).success)
    .slice(0, MAX_LINE_ADDRESSES)
}

/** Each history of a cell may recover the chain, and this node may have followed one that has yielded since. */
function isAbandoned(node: NodeContext): boolean {
  const { chain, cell, membership } = node
  const { recovery, height } = chain.state
  const fellows = connectedFullNodes(node, membership.self.cell).filter((peerId) => peerId !== membership.self.peerId)
  const sources = fellows.filter((peerId) => cell === undefined || peerId === cell.status.leader)
  const lacksRecovery = (peerId: string): boolean =>
    readHeight(node, peerId) < (recovery?.height ?? 0) || hasDiverged(chain.participation.state, peerId, height)
  return mayBeAbandoned(chain.participation.facts) && sources.length > 0 && sources.every(lacksRecovery)
}

/** @returns the height that a peer announces, or NaN */
function readHeight({ network }: NodeContext, peerId: string): number {
  return Number.parseInt(network.status(peerId)?.heads['mesh'] ?? '')
}

function named(node: NodeContext, peerId: string): { peerId: string; name: string } {
  return { peerId, name: namesOf(node)(peerId) }
}

function connectedFullNodes(node: NodeContext, cell: string): string[] {
  const full = node.membership.members().filter((member) => member.cell === cell && member.role === 'full')
  return full.map(({ peerId }) => peerId).filter((peerId) => !isAway(node, peerId))
}

async function cellFacts(node: NodeContext): Promise<CellFacts | null> {
  const { cell, cellState, membership, refusals } = node
  if (cell === undefined || cellState === undefined) return null
  const { leader: last, problem, voters } = cell.status
  // A member without a vote starts no election, so it remembers a leader that has gone.
  const leader = last === null || isAway(node, last) ? null : last
  const others = connectedFullNodes(node, membership.self.cell).filter((peerId) => peerId !== membership.self.peerId)
  const rivals = cell.generations.list()
  const fellows = others.map(async (peerId) => ({
    ...named(node, peerId),
    isOfLaterGeneration: rivals.some((one) => one.peerId === peerId && one.isLater),
    leader: null,
    appliedIndex: 0,
    ...(leader === null && (await viewOf(node, peerId))),
  }))
  const { code, peerId: by } =
    refusals
      .ofThisNode()
      .find(
        ({ code, peerId = '' }) => code === 'E_MEMBER_LEFT' || (code === 'E_CERT_REVOKED' && voters.includes(peerId)),
      ) ?? {}
  const disowning = refusals.ofThisNode().find((one) => one.code === 'E_CERT_REVOKED')
  return {
    ...storedCell(await loadRescue(), cellState.tree, membership, (peerId) => !isAway(node, peerId)),
    leader: leader === null ? null : named(node, leader),
    problem,
    fellows: await Promise.all(fellows),
    rivals,
    estranged: listEstranged(node),
    expelled: by === undefined ? null : { ...named(node, by), status: code === 'E_MEMBER_LEFT' ? 'left' : 'revoked' },
    ...(disowning && { disownedBy: namesOf(node)(disowning.peerId ?? 'a peer') }),
    hasMetUnknownFellow: membership.verifier.hasMetUnknownFellow && membership.verifier.isCutOff(),
  }
}

/** Asks another member how it sees the cell, because it may reach a leader that this node does not. */
async function viewOf({ operations }: NodeContext, peer: string) {
  try {
    for await (const { data } of operations.query('status', { peer }, AbortSignal.timeout(ASK_TIMEOUT_MS)))
      return fellowStatus.safeParse(data).data?.cells[0]
  } catch {
    // A member that does not answer reports no leader.
  }
  return undefined
}

async function chainFacts(node: NodeContext): Promise<ChainFacts> {
  const { chain, membership, cellState, operations, clock } = node
  const { cell, peerId: self } = membership.self
  const { height, problem, without, hasSigned, waiting, offered, recoveries } = await chain.recovery.status()
  const all = (await chain.validators()).operators
  const takesPart = (one: (typeof all)[number]): boolean => one.weight > 0 || one.cell === cell
  const operators = all.filter(takesPart).map((one) => operatorFacts(node, one))
  const weightless = all.filter((one) => !takesPart(one)).map((one) => operatorFacts(node, one))
  const motions = await operations.mesh.motions()
  const { state } = chain
  const listed = new Set(state.operators.flatMap(({ members }) => members.map(peerIdOf)))
  const hasVoted = (id: string): boolean =>
    state.motions.some((one) => one.id.toHex() === id && one.yes.map(peerIdOf).includes(self))
  // A line alone must not lead a signer onto a chain that its sender has continued without the other operators.
  const isSigner = operators.length > 1 && membership.verifier.signersOf(cell).includes(self)
  const unaccepted = (cellState && changeToAccept(cell, cellState.tree, state)) ?? null
  const told = offered.findLast(
    (one) =>
      !isSigner || !membership.awaitsVote(one.by.peerId) || mayHaveJoinedSince({ operators, unaccepted }, one.cell),
  )
  return {
    height,
    behind: chain.summary().behind,
    problem,
    operators,
    ...(weightless.length > 0 && { weightless }),
    ...(all.some((one) => one.cell === cell && one.weight === 0) && { hasNoVote: true }),
    ...(isNewcomer(node) && { isNewcomer: true }),
    ...(!isVersion9(state.policy) && { dropsMotions: true }),
    motions: motions.map(({ id, change, state: is }) => ({ id, change, needsOwnVote: is === 'open' && !hasVoted(id) })),
    unaccepted,
    duty: chain.participation.state.duty,
    healsItself: chain.participation.facts.ownRecovery === 'due',
    underWay: without && { without, hasSigned, waiting },
    offered: told === undefined ? null : { height: told.height, checkpoint: told.checkpoint, by: told.by.name },
    recoveredAt: recoveries.at(-1)?.height ?? 0,
    isContradicted: (await chain.trust.confidence()) === 'contradicted',
    lacksUnlisted: state.validators.some(({ key }) => !listed.has(peerIdOf(key)) && isAway(node, peerIdOf(key))),
    isAbandoned: isAbandoned(node),
    revoked: [
      ...state.revoked.map((one) => ({ peerId: peerIdOf(one.subject), cell: one.cell })),
      // A key that has voted twice is as useless as a revoked one.
      ...(state.out.some((key) => peerIdOf(key) === self) ? [{ peerId: self, cell }] : []),
    ],
    isInFuture: state.time > clock.system() + TOLERATED_AHEAD_MS,
  }
}

function operatorFacts(
  node: NodeContext,
  { cell, members }: ValidatorsDocument['operators'][number],
): ChainFacts['operators'][number] {
  const { state, recovery, participation } = node.chain
  const [pledged, connected] = [recovery.listPledged(), connectedFullNodes(node, cell)]
  return {
    cell,
    generation: state.operators.find((operator) => operator.cell === cell)?.generation ?? 0,
    hasStopped: pledged.some((by) => by.cell === cell),
    isPresent: cell === node.membership.self.cell || connected.length > 0,
    isOutOfReach: participation.state.isStuck && connected.some((peerId) => readHeight(node, peerId) > state.height),
    members: members.map(({ peerId, name, power, isValidator, isSelf, isConnected }) => ({
      peerId,
      name: name || peerId,
      power: isValidator ? power : 0,
      isSelf,
      isConnected: isSelf || isConnected,
      hasStopped: pledged.some((by) => by.peerId === peerId),
    })),
    found: givenFound(cell, state.resolutions) ?? null,
  }
}
