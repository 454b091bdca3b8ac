import { creditMs } from '../../../consensus/bft/timers.ts'
import { simulateCrowd, type CrowdOutcome } from '../../simulation/mesh/crowd/run.ts'
import { SIZES } from '../../simulation/mesh/crowd/sizes.ts'
import { PERIOD_MS } from '../../simulation/mesh/crowd/world.ts'
import { runWholeMesh, type Shape } from '../../simulation/large-mesh/run.ts'
import type { Figure, Report } from '../figure.ts'
import { fedNodes } from './scale-fed.ts'

/** `BENCH_NODES` leaves out the meshes that have more nodes. The smallest have 10. */
const MAX_NODES = Math.max(10, Number(process.env['BENCH_NODES'] ?? Infinity))
const CROWDS = Object.values(SIZES).filter(({ sites }) => sites <= MAX_NODES)
/** `BENCH_WHOLE` adds the meshes of up to so many whole nodes. One of 100 takes a quarter of an hour. */
const MAX_WHOLE = Number(process.env['BENCH_WHOLE'] ?? 10)
/** Each of the 64 cells around the fed nodes has three full nodes and a light one at least. */
const MIN_FED = 256
const LINK_MS = 50
/** A round takes a proposal, the prevotes and the precommits. */
const ROUND_MS = 3 * LINK_MS

const REMARKS = [
  'The figures marked as simulated come from a model. The code for summaries and blocks runs on a virtual network, with tokens for ' +
    'signatures and one epoch a second. Each figure belongs to the busiest node of its role, and adds what the node ' +
    'sends and receives. The copies and the framing of gossip, attestations and the mesh clock are left out, and votes ' +
    'are counted as one round. The author of a message sends it to every receiver itself.',
  'A site checks the signatures of the validators, so its cost grows with their number, which is at most 64.',
  'The figures of whole nodes count everything that the program sends and receives. All nodes run in one process, with ' +
    'a signal each, under a virtual clock and on simulated links with a delay of about ' +
    '3 ms. The mesh makes one epoch a second. ' +
    'A message is one write to a socket, and a connection counts if it was open at any time in 16 seconds.',
]

const WHOLE_MESHES: Shape[] = [
  { cells: 2, fullNodes: 3, lightNodes: 2 },
  { cells: 2, fullNodes: 3, lightNodes: 17 },
  { cells: 4, fullNodes: 3, lightNodes: 22 },
]

async function wholeFigures(shape: Shape): Promise<Figure[]> {
  const { nodes, counts, selected } = await runWholeMesh(shape)
  if (selected.rows !== 5) throw new Error(`a condition that 5 nodes meet returned ${selected.rows} rows`)
  const traffic = Object.entries(counts).map(([role, { messages, bytes, checks, syncs, connections }]) => ({
    name: `whole nodes: a ${role} among ${nodes} in ${shape.cells} cells, with summaries`,
    value: bytes / 1000,
    unit: 'kB/s',
    ...(role === 'site' && nodes > 32 && { target: '≤ 10' }),
    beside: { 'messages/s': messages, 'signature checks/s': checks, 'syncs/s': syncs, connections },
  }))
  const query: Figure = {
    name: `whole nodes: a condition that 5 of ${nodes} meet, with summaries`,
    value: selected.ms / 1000,
    unit: 's',
    target: '≤ 2',
    beside: { 'kB at the asker': selected.bytes / 1000, 'kB without the condition': selected.unfilteredBytes / 1000 },
  }
  return [...traffic, query]
}

export async function benchScale(): Promise<Report> {
  // The fed nodes go first, because only their figures depend on a quiet machine.
  const fed = await fedNodes(Math.max(MIN_FED, CROWDS.at(-1)!.sites))
  const shapes = WHOLE_MESHES.filter(
    ({ cells, fullNodes, lightNodes }) => cells * (fullNodes + lightNodes) <= MAX_WHOLE,
  )
  const counted = await Promise.all([...shapes.map(wholeFigures), simulatedFigures(), latencies()])
  return { figures: [...fed.figures, ...counted.flat()], remarks: [...fed.remarks, ...REMARKS] }
}

/** A report is signed after one epoch, named by the precommits of the next, and counted in the one after that. */
async function latencies(): Promise<Figure[]> {
  const size = CROWDS.findLast(({ sites }) => sites <= SIZES.thousand.sites)!
  const { summariesMs } = await simulateCrowd({ ...size, seed: 1, epochs: 2, linkMs: LINK_MS })
  const pauseMs = PERIOD_MS - creditMs({ epochMs: PERIOD_MS, idleEpochMs: PERIOD_MS }, ROUND_MS)
  const finalMs = Math.max(summariesMs, pauseMs) - LINK_MS + ROUND_MS + pauseMs + ROUND_MS
  const among = `among ${size.sites} nodes with links of ${LINK_MS} ms`
  return [
    { name: `simulated: from an epoch to the last summary for the next, ${among}`, value: summariesMs },
    {
      name: `derived: from a report to the final epoch that counts it, beyond the interval, ${among}`,
      value: finalMs - PERIOD_MS,
    },
  ].map((figure) => ({ ...figure, unit: 'ms', target: '≤ 1000' }))
}

async function simulatedFigures(): Promise<Figure[]> {
  const figures: Figure[] = []
  const outcomes = new Map<object, CrowdOutcome>()
  for (const size of CROWDS) {
    const outcome = await simulateCrowd({ ...size, seed: 1, epochs: 2 })
    if (outcome.violations.length > 0) throw new Error(outcome.violations.join(', '))
    outcomes.set(size, outcome)
    for (const [role, { messages, bytes, checks }] of Object.entries(outcome.counts)) {
      if (messages === 0) continue
      figures.push({
        name: `simulated: a ${role} among ${size.sites} nodes in ${size.cells} cells with ${outcome.validators} validators`,
        value: bytes / 1000,
        unit: 'kB/s',
        ...(role === 'site' && { target: '≤ 10' }),
        beside: { 'messages/s': messages, 'signature checks/s': checks },
      })
    }
  }
  const bytesAt = (size: object): number => outcomes.get(size)!.counts.site.bytes
  for (const size of outcomes.has(SIZES.full) ? [SIZES.hundred, SIZES.fewValidators] : []) {
    const name = `simulated: a site's traffic at 10000 nodes, against 100 with ${outcomes.get(size)!.validators} validators`
    figures.push({ name, value: bytesAt(SIZES.full) / bytesAt(size), unit: '×', target: '≤ 1.5' })
  }
  return figures
}
