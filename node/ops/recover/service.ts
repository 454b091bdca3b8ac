import { z } from 'zod'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { serve } from '../../base/http/serve.ts'
import { isAway, laterGenerationIn, namesOf } from '../../mesh/cell/index.ts'
import { changeToAccept } from '../../mesh/chain/index.ts'
import { TOLERATED_AHEAD_MS } from '../../mesh/clock/index.ts'
import { givenFound } from '../../mesh/membership/index.ts'
import { showFacts, type CellFacts, type ChainFacts, type RunningFacts } from './routes.ts'
import { storedCell } from './stored-cell.ts'
import { listUnfinished } from './unfinished-facts.ts'

const ASK_TIMEOUT_MS = 5_000
const fellowStatus = z.object({
  cells: z.array(z.object({ leader: z.string().max(128).nullable(), appliedIndex: z.int().min(0) })),
})

export function create(node: NodeContext): RunningFeature {
  return { handlers: [serve(showFacts, () => factsOf(node))] }
}

async function factsOf(node: NodeContext): Promise<RunningFacts> {
  const { membership, network, clock, operations } = node
  const { peerId, name, cell: cellName } = membership.self
  const [cell, chain] = [await cellFacts(node), await chainFacts(node)]
  const twins = [...(network.ownTwinSeenBy.length > 0 ? [peerId] : []), ...network.twins]
  const isCellInFuture = cell !== null && Date.parse(cell.changed) > clock.system() + TOLERATED_AHEAD_MS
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
  }
}

function named(node: NodeContext, peerId: string): { peerId: string; name: string } {
  return { peerId, name: namesOf(node)(peerId) }
}

function connectedFullNodes(node: NodeContext, cell: string): string[] {
  const full = node.membership.members().filter((member) => member.cell === cell && member.role === 'full')
  return full.map(({ peerId }) => peerId).filter((peerId) => !isAway(node, peerId))
}

async function cellFacts(node: NodeContext): Promise<CellFacts | null> {
  const { cell, cellState, membership, network, refusals } = node
  if (cell === undefined || cellState === undefined) return null
  const { leader: last, problem, voters } = cell.status
  // A member without a vote starts no election, so it remembers a leader that has gone.
  const leader = last === null || isAway(node, last) ? null : last
  const others = connectedFullNodes(node, membership.self.cell).filter((peerId) => peerId !== membership.self.peerId)
  const fellows = others.map(async (peerId) => ({
    ...named(node, peerId),
    isOfLaterGeneration: laterGenerationIn(network.status(peerId)?.heads, cellState.tree) !== undefined,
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
  return {
    ...storedCell(cellState.tree, membership, (peerId) => !isAway(node, peerId)),
    leader: leader === null ? null : named(node, leader),
    problem,
    fellows: await Promise.all(fellows),
    expelled: by === undefined ? null : { ...named(node, by), status: code === 'E_MEMBER_LEFT' ? 'left' : 'revoked' },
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
  const { height, problem, without, waiting, offered, recoveries } = await chain.recovery.status()
  const { operators } = await chain.validators()
  const motions = await operations.mesh.motions()
  const { state } = chain
  const hasVoted = (id: string): boolean =>
    state.motions.some((one) => Buffer.from(one.id).toString('hex') === id && one.yes.map(peerIdOf).includes(self))
  const told = offered.at(-1)
  return {
    height,
    behind: chain.summary().behind,
    problem,
    operators: operators.map((one) => ({
      cell: one.cell,
      generation: state.operators.find((operator) => operator.cell === one.cell)?.generation ?? 0,
      hasStopped: chain.recovery.pledgedCells().includes(one.cell),
      isPresent: one.cell === cell || connectedFullNodes(node, one.cell).length > 0,
      members: one.members.map(({ peerId, name, power, isValidator, isSelf, isConnected }) => {
        return {
          peerId,
          name: name || peerId,
          power: isValidator ? power : 0,
          isSelf,
          isConnected: isSelf || isConnected,
        }
      }),
      found: givenFound(one.cell, state.resolutions) ?? null,
    })),
    motions: motions.map(({ id, change, state: is }) => ({ id, change, needsOwnVote: is === 'open' && !hasVoted(id) })),
    unaccepted: (cellState && changeToAccept(cell, cellState.tree, state)) ?? null,
    healsItself: chain.participation.facts.ownRecovery === 'due',
    underWay: without && { without, waiting: waiting.map(({ kind, text }) => ({ kind, text })) },
    offered: told === undefined ? null : { height: told.height, checkpoint: told.checkpoint, by: told.by.name },
    recoveredAt: recoveries.at(-1)?.height ?? 0,
    isContradicted: (await chain.trust.confidence()) === 'contradicted',
    isInFuture: state.time > clock.system() + TOLERATED_AHEAD_MS,
  }
}
