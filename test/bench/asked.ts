import { RealCell } from '../helpers/cell/cell.ts'
import { callFigures, subscriberFigures, withNode } from './access.ts'
import { elections } from './cell/cell.ts'
import { load } from './cell/cell-load.ts'
import { ThreeNodes } from './cell/cell-nodes.ts'
import { benchRegisters } from './cell/registers.ts'
import { startFigures } from './compute/agents.ts'
import type { Figure, Report } from './figure.ts'
import { fieldUpdate, paint, withPage, type Visit } from './page.ts'

const COMMITS_MS = 3000
const KILLS = 5

/** The figures that the source documents ask for. Each part has nodes of its own. */
export async function benchAsked(): Promise<Report> {
  const figures = [
    ...(await withNode(async (node) => [...(await callFigures(node)), ...(await subscriberFigures(node))])),
    ...(await benchRegisters()).figures,
    ...(await agentFigures()),
    ...(await cellFigures()),
    ...(await withPage(async (visit) => [await loadFigure(visit), await fieldUpdate(visit)])),
  ]
  const remarks = [
    'The [source documents](../../docs/internals/source-names.md) ask for these figures, but name no method.',
    'Each node has a process of its own and syncs its disk. All nodes and clients share one machine, so no time includes a real network.',
  ]
  return { figures, remarks }
}

/** The group `page` asks for more than the documents do. */
async function loadFigure(visit: Visit): Promise<Figure> {
  const [median] = await paint(visit)
  return { ...median!, target: '≤ 1000' }
}

async function agentFigures(): Promise<Figure[]> {
  const cell = await RealCell.of(3, { apart: true })
  try {
    return await startFigures(cell)
  } finally {
    await cell.close()
  }
}

async function cellFigures(): Promise<Figure[]> {
  const nodes = await ThreeNodes.start()
  try {
    const { p50, p99 } = await load(await nodes.writer(await nodes.leader()), 1, COMMITS_MS)
    return [
      { name: 'a commit, median', value: p50, unit: 'ms', target: '≤ 100' },
      { name: 'a commit, p99', value: p99, unit: 'ms', target: '≤ 100' },
      ...(await elections(nodes, KILLS)),
    ]
  } finally {
    await nodes.close()
  }
}
