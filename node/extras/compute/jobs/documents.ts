import type { JobStore, Entry } from './job-store.ts'
import { heldBy, obstacle, type Candidate, type Need } from './placement.ts'
import { needOf, type Roster } from './roster.ts'
import type { JobDocument, NodeVerdict } from './routes.ts'
import type { Submitters } from './submitters.ts'

export const stateOf = ({ end, isAssigned }: Entry): JobDocument['state'] =>
  end?.state ?? (isAssigned ? 'assigned' : 'waiting')

export function verdictsOf(roster: Roster, need: Need, nodes: readonly Candidate[]): NodeVerdict[] {
  const verdicts = nodes.map((node) => ({
    node: roster.nameOf(node.peerId),
    peerId: node.peerId,
    inputsHeld: heldBy(need, node.peerId),
    obstacle: obstacle(need, node) ?? null,
  }))
  return verdicts.sort((a, b) => (a.node < b.node ? -1 : 1))
}

function whyWaiting(jobStore: JobStore, job: Entry, nodes: readonly NodeVerdict[]): string {
  const [{ after }, closed] = [job.parsed, jobStore.checkGate(job)]
  if (closed !== undefined) return `its gate is closed, because ${closed}`
  if (after !== undefined && jobStore.get(after)?.end?.state !== 'done') return `it follows the job ${after}`
  if (nodes.some(({ obstacle }) => obstacle === null)) return 'it is about to be assigned'
  const groups = [...Map.groupBy(nodes, ({ obstacle }) => obstacle)]
  return groups.map(([obstacle, group]) => `${group.map(({ node }) => node).join(', ')}: ${obstacle}`).join('; ')
}

/** A disputed job has no result, but its message names two. */
function runtimeOf(jobStore: JobStore, { id, end }: Entry): string | undefined {
  const known = jobStore.runtimesOf(id)
  if (end?.state !== 'disputed') return known.get(end?.result ?? '')
  const named = [...known].filter(([result]) => end.message?.includes(result))
  return named.map(([result, runtime]) => `${runtime} for ${result}`).join('; ') || undefined
}

export function documentOf(
  { jobStore, roster, submitters }: { jobStore: JobStore; roster: Roster; submitters: Submitters },
  job: Entry,
  candidates = roster.candidates(),
): JobDocument {
  const { end } = job
  const state = stateOf(job)
  const runtime = runtimeOf(jobStore, job)
  const nodes = state === 'waiting' ? verdictsOf(roster, needOf(job), candidates) : undefined
  return {
    id: job.id,
    name: job.terms.name,
    program: job.parsed.program,
    submitters: [...new Set(submitters.of(job.id).map(({ name }) => name))],
    state,
    node: job.node === undefined || state === 'waiting' ? null : roster.nameOf(job.node),
    reason: nodes === undefined ? (end?.message ?? null) : whyWaiting(jobStore, job, nodes),
    ...(job.parsed.whenLocked !== undefined && { whenLocked: job.parsed.whenLocked }),
    cause: end?.cause ?? null,
    result: end?.result ?? null,
    ...(runtime !== undefined && { runtime }),
    exitCode: end?.exitCode ?? null,
    log: end?.log ?? null,
    votes: end?.votes ?? null,
    retries: job.retries,
    changed: new Date(job.changedMs).toISOString(),
    ...(nodes && { nodes }),
  }
}
