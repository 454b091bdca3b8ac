import { createClient } from '../../base/cli/client.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { list } from '../../base/cli/text.ts'
import { showMemory } from './routes.ts'
import type { MemoryDocument } from './schemas.ts'
import { timeArgument } from './time-argument.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('memory')
    .argument('<time>', 'a time such as 2026-03-01T12:00Z, or how long ago: 90m, 7d', timeArgument)
    .description('show a node’s coherence, the mesh’s coherence and the epoch at a past time')
    .option(
      '--peer <peer>',
      'another node (name or peer id), read from the local copy of its journal or, within the cell, from that node',
    )
    .action(async (time: number, { peer }: { peer?: string }) => {
      const document = await createClient(io).ask(showMemory, { time, peer })
      await io.document(document, () => memoryText(document))
    })
  examples(command, 'kairos memory 2h', 'kairos memory 2026-03-01T12:00Z --json')
}

function memoryText({ time, magnitudeSquared, collapsed, mesh, height, reporting, index }: MemoryDocument): string {
  const state = (power: number | null, isCollapsed: boolean): string =>
    power === null ? 'no signal' : `|T|² ${power.toFixed(3)}${isCollapsed ? ', collapsed' : ''}`
  return list([
    ['time', time],
    ['node', state(magnitudeSquared, collapsed)],
    ['mesh', mesh.isUnknown ? 'unknown' : `${state(mesh.magnitudeSquared, mesh.collapsed)}, by ${reporting} nodes`],
    ['epoch', String(height)],
    ['entry', `${index} of the journal`],
  ])
}
