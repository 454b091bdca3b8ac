import { byRanks } from '../../../mesh/cell/index.ts'
import type { Offer, Terms } from './commands.ts'
import { MIB } from './spec.ts'

/** What placement knows about a member of the cell. */
export interface Candidate {
  peerId: string
  labels: ReadonlyMap<string, string>
  offer: Offer | undefined
  /** Why the node gets no new work at all, such as that it is draining. */
  absence: string | undefined
  /** The ordinary and the idle jobs that are assigned to it. */
  ordinary: number
  idle: number
}

export interface Need {
  terms: Pick<Terms, 'labels' | 'region' | 'held' | 'isIdle'>
  memoryBytes: number
  /** The node on which the last attempt had an accident. */
  avoid?: string | undefined
}

/** Says why a node cannot take a job now, or returns undefined if it can. */
export function obstacle({ terms, memoryBytes }: Need, node: Candidate): string | undefined {
  const { offer } = node
  if (node.absence !== undefined) return node.absence
  if (offer === undefined) return 'it has not yet said whether it runs jobs'
  if (offer.slots === 0) return 'its operator has turned jobs off'
  const missing = terms.labels.find((label) => ![...node.labels].some(([key, value]) => label === `${key}=${value}`))
  if (missing !== undefined) return `it does not have the label ${missing}`
  if (memoryBytes > offer.memoryBytes) return `it gives a job at most ${offer.memoryBytes / MIB} MiB of memory`
  if (terms.isIdle && (!offer.isIdle || node.ordinary > 0)) return 'it is not idle'
  // Idle jobs give way, so they do not fill a slot for an ordinary job.
  return node.ordinary + (terms.isIdle ? node.idle : 0) >= offer.slots ? 'all of its slots are in use' : undefined
}

export const heldBy = ({ terms }: Need, peerId: string): number => terms.held.find(([one]) => one === peerId)?.[1] ?? 0

/** Prefers another node after an accident, then the job's region, then most inputs held, then fewest jobs. */
export function place(need: Need, nodes: readonly Candidate[]): Candidate | undefined {
  const ranks = (node: Candidate): number[] => [
    Number(node.peerId === need.avoid),
    Number(node.labels.get('region') !== need.terms.region && need.terms.region !== undefined),
    -heldBy(need, node.peerId),
    node.ordinary + node.idle,
  ]
  const compare = (a: Candidate, b: Candidate): number => byRanks(ranks)(a, b) || (a.peerId < b.peerId ? -1 : 1)
  return nodes.filter((node) => obstacle(need, node) === undefined).sort(compare)[0]
}
