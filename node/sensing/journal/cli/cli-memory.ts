import { createClient } from '../../../base/cli/client.ts'
import { examples, type Register } from '../../../base/cli/program.ts'
import { list } from '../../../base/cli/text.ts'
import { showMemory, takeSnapshot } from '../routes.ts'
import type { MemoryDocument } from '../schemas.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'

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
  const snapshot = command
    .command('snapshot')
    .description('record the present state in the journal')
    .option('--note <text>', 'a text of up to 300 characters to keep with it')
    .action(async ({ note }: { note?: string }) => {
      const document = await createClient(io).ask(takeSnapshot, { note })
      await io.document(document, () => memoryText(document))
    })
  examples(snapshot, 'kairos memory snapshot --note "before the new meter"')
}

function memoryText(memory: MemoryDocument): string {
  const { time, magnitudeSquared, collapsed, mesh, height, reporting, index, note } = memory
  const state = (power: number | null, isCollapsed: boolean): string =>
    power === null ? 'no signal' : `|T|² ${power.toFixed(3)}${isCollapsed ? ', phase-locked' : ''}`
  return list([
    ['time', time],
    ['node', state(magnitudeSquared, collapsed)],
    ['mesh', mesh.isUnknown ? 'unknown' : `${state(mesh.magnitudeSquared, mesh.collapsed)}, by ${reporting} nodes`],
    ['epoch', String(height)],
    ['entry', `${index} of the journal`],
    ...(note ? [['note', note] as [string, string]] : []),
  ])
}
