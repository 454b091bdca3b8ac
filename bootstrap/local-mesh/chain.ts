import type { ChainSummary } from '../../node/app/start/operations.ts'
import type { NodeView } from './client.ts'
import { NODES, type PlannedNode } from './plan.ts'

/** The chain in the document of `--once --json`. */
export type ChainView = Pick<
  ChainSummary,
  'height' | 'finalizedMs' | 't' | 'magnitudeSquared' | 'collapsed' | 'validators' | 'operators'
>

/** A node with its status, if it answers. */
interface Seen {
  node: PlannedNode
  view: NodeView | undefined
}

/** A node may be asked between an epoch and the next. */
const MAX_BEHIND = 3

const votes = ({ role }: PlannedNode): boolean => role === 'full'
const VALIDATORS = NODES.filter(votes).length

/** Describes the chain as the most advanced validator sees it; undefined while none knows of an epoch. */
function furthestOf(running: readonly Seen[]): ChainSummary | undefined {
  const summaries = running.flatMap(({ node, view }) => (view !== undefined && votes(node) ? [view.status.chain] : []))
  const [furthest] = summaries.sort((a, b) => b.height - a.height)
  return furthest?.height === 0 ? undefined : furthest
}

export function chainOf(running: readonly Seen[]): ChainView | undefined {
  const furthest = furthestOf(running)
  if (furthest === undefined) return undefined
  const { height, finalizedMs, t, magnitudeSquared, collapsed, validators, operators } = furthest
  return { height, finalizedMs, t, magnitudeSquared, collapsed, validators, operators }
}

/**
 * @returns why the chain is not ready; it is ready when all full nodes vote, an epoch is final and the node keeps up
 */
export function chainLacks(node: PlannedNode, chain: ChainSummary): string[] {
  if (chain.height === 0) return [`${node.name}: no epoch is final yet`]
  if (chain.behind > MAX_BEHIND) return [`${node.name}: ${chain.behind} epochs behind`]
  if (chain.validators < VALIDATORS)
    return [`${node.name}: ${chain.validators} of ${VALIDATORS} nodes vote on epochs yet`]
  if (!votes(node)) return []
  if (chain.role !== 'validator') return [`${node.name} does not vote on epochs yet`]
  // The stored epochs may be from an earlier run.
  return chain.finalizedMs === null ? [`${node.name} has decided no epoch since its start`] : []
}
