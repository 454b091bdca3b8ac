import { simulateCrowd, type CrowdOutcome } from '../simulation/mesh/crowd/run.ts'
import { SIZES } from '../simulation/mesh/crowd/sizes.ts'
import { runWholeMesh, type Shape } from '../simulation/whole/run.ts'
import type { Figure, Report } from './figure.ts'

/** `BENCH_NODES` leaves out the meshes that have more nodes. The smallest have 10. */
const MAX_NODES = Math.max(10, Number(process.env['BENCH_NODES'] ?? Infinity))
export const CROWDS = Object.values(SIZES).filter(({ sites }) => sites <= MAX_NODES)

const REMARKS = [
  'The figures marked as simulated come from a model. The code for summaries and blocks runs on a virtual network, with tokens for ' +
    'signatures and one epoch a second. Each figure belongs to the busiest node of its role, and adds what the node ' +
    'sends and receives. The copies and the framing of gossip, attestations and the mesh clock are left out, and votes ' +
    'are counted as one round. The author of a message sends it to every receiver itself.',
  'A site checks the signatures of the validators, so its cost grows with their number, which is at most 64.',
  'The figures of whole nodes count everything that the program sends and receives. All nodes run in one process, with ' +
    'a signal each, under a clock that advances only when no socket or database call is ' +
    'pending. A mesh with summaries makes one epoch a second, and one without only as many as its signals ask for. ' +
    'A message is one write to a socket, and a connection counts if it was open at any time in 16 seconds.',
]

const WHOLE_MESHES: Shape[] = [
  { cells: 2, fullNodes: 3, lightNodes: 2, summaries: false },
  { cells: 2, fullNodes: 3, lightNodes: 2, summaries: true },
  { cells: 2, fullNodes: 3, lightNodes: 17, summaries: false },
  { cells: 2, fullNodes: 3, lightNodes: 17, summaries: true },
  { cells: 4, fullNodes: 3, lightNodes: 22, summaries: true },
]

async function wholeFigures(shape: Shape): Promise<Figure[]> {
  const { nodes, counts } = await runWholeMesh(shape)
  return Object.entries(counts).map(([role, { messages, bytes, checks, syncs, connections }]) => ({
    name: `whole nodes: a ${role} among ${nodes} in ${shape.cells} cells, ${shape.summaries ? 'with' : 'without'} summaries`,
    value: bytes / 1000,
    unit: 'kB/s',
    ...(role === 'site' && shape.summaries && nodes > 32 && { target: '≤ 10' }),
    beside: { 'messages/s': messages, 'signature checks/s': checks, 'syncs/s': syncs, connections },
  }))
}

export async function benchScale(): Promise<Report> {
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
  const shapes = WHOLE_MESHES.filter(
    ({ cells, fullNodes, lightNodes }) => cells * (fullNodes + lightNodes) <= MAX_NODES,
  )
  for (const shape of shapes) figures.push(...(await wholeFigures(shape)))
  return { figures, remarks: REMARKS }
}
