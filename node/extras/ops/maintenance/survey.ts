import { setTimeout as delay } from 'node:timers/promises'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { statusSchema, type Chain, type Member, type Source, type Status } from './source.ts'

/** A node that is only a moment behind gets this long to catch up. */
const SECOND_LOOK_MS = 500
/** A follower learns that an epoch is final a little after its validators. */
const EPOCHS_UNDER_WAY = 1

/** A full node as the survey found it. */
export interface SurveyedNode {
  peerId: string
  name: string
  cell: string
  isVoter: boolean
  /** Set for a member that stays without a vote, because its cell has enough voters. */
  isLearner?: true
  /** Set for a member that may be off at any time. Nothing waits for it. */
  sleeps?: true
  /** Undefined if the node does not answer, or sleeps and was not asked. */
  status: (Status & { startedAt: number }) | undefined
}

export interface Survey {
  chain: Chain
  /** The members of the asked node's own cell. It is empty if that node has no cell. */
  members: Member[]
  /** Why the members could not be read. */
  cellProblem: string | undefined
  /** The index that members of the own cell must have applied. */
  applied: number
  nodes: SurveyedNode[]
  ownCell: string | undefined
}

/** Asks the full nodes for their status: those of the own cell, and those of the cells that `isWanted` accepts. */
export async function survey(source: Source, isWanted: (cell: string) => boolean = () => true): Promise<Survey> {
  const ownCell = source.self.role === 'full' ? source.self.cell : undefined
  const { members, cellProblem } = ownCell === undefined ? NO_CELL : await readMembers(source)
  const chain = await source.validators()
  const others = chain.operators
    .filter(({ cell }) => (cell === ownCell ? members.length === 0 : isWanted(cell)))
    .flatMap(({ cell, members }) => members.map(({ peerId, name }) => ({ peerId, name, cell, isVoter: true })))
  const own = members.map(({ peerId, name, counts, status, sleeps }) => ({
    peerId,
    name,
    cell: ownCell!,
    isVoter: counts === 'voter',
    ...(status === 'learner' && { isLearner: true as const }),
    ...(sleeps && { sleeps }),
  }))
  const applied = (await statusOf(source, source.self.peerId))?.cells[0]?.appliedIndex ?? 0
  const found = { chain, members, cellProblem, applied, ownCell }
  const look = async (node: Omit<SurveyedNode, 'status'>): Promise<SurveyedNode> => {
    if (node.sleeps) return { ...node, name: node.name || node.peerId, status: undefined }
    const first = { ...node, name: node.name || node.peerId, status: await statusOf(source, node.peerId) }
    if (first.status === undefined || (cellFault(found, first) ?? chainFault(found, first)) === undefined) return first
    await delay(SECOND_LOOK_MS, undefined, { signal: source.signal })
    return { ...first, status: await statusOf(source, node.peerId) }
  }
  return { ...found, nodes: await Promise.all([...own, ...others].map(look)) }
}

const NO_CELL = { members: [], cellProblem: undefined }

async function readMembers(source: Source): Promise<Pick<Survey, 'members' | 'cellProblem'>> {
  try {
    return { members: await source.members(), cellProblem: undefined }
  } catch (error) {
    if (codeOf(error) !== 'E_NO_QUORUM') throw error
    return { members: [], cellProblem: `cell ${source.self.cell} has no quorum: ${messageOf(error)}` }
  }
}

export async function statusOf(source: Source, peerId: string): Promise<SurveyedNode['status']> {
  const { data } = statusSchema.safeParse(await source.status(peerId).catch(() => undefined))
  source.signal.throwIfAborted()
  return data && { ...data, startedAt: source.now() - data.uptimeSeconds * 1000 }
}

/** @returns why the cell cannot count on this node, or undefined if it can */
export function cellFault(found: Omit<Survey, 'nodes'>, { name, cell, status }: SurveyedNode): string | undefined {
  if (status === undefined) return `${name} does not answer`
  const [own] = status.cells
  if (own === undefined) return `${name} takes no part in its cell`
  if (own.problem !== null) return `${name}: ${own.problem.message}`
  if (own.leader === null) return `${name} knows no leader`
  const behind = cell === found.ownCell ? found.applied - own.appliedIndex : 0
  return behind > 0 ? `${name} is ${behind} entries behind its cell` : undefined
}

/** @returns why the chain cannot count on this node, or undefined if it can */
export function chainFault({ chain }: Omit<Survey, 'nodes'>, { name, status }: SurveyedNode): string | undefined {
  if (status === undefined) return `${name} does not answer`
  if (status.chain.problem !== null) return `${name}: ${status.chain.problem.message}`
  const behind = chain.height - status.chain.height
  return behind > EPOCHS_UNDER_WAY ? `${name} is ${behind} epochs behind` : undefined
}
