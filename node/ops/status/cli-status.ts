import type { StatusDocument } from './schemas.ts'
import { STATUS } from './endpoint.ts'
import type { showStatus } from './routes.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { createClient } from '../../base/cli/client.ts'
import { summaryText } from '../../mesh/cell/index.ts'
import { chainText } from '../../mesh/chain/index.ts'
import { coherenceText, globalText } from '../../sensing/coherence/index.ts'
import { linksText, reachText } from '../../mesh/network/index.ts'
import { pinSummaryText } from '../../files/pins/index.ts'
import { examples, limitArgument, type Register } from '../../base/cli/program.ts'
import { humanDuration, humanSize, list, printable } from '../../base/cli/text.ts'
import { forThisNode, widthOf } from '../../base/cli/io.ts'
import { describeMeshSync, describeOwnSync } from './sync-text.ts'
import { watch } from '../../base/cli/watch.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('status')
    .description('show the status of this node and the mesh; exit code 5 if the node is not ready')
    .option('-l, --long', 'on a terminal, show the details of this node instead of the table of nodes')
    .option('--watch', 'refresh until Ctrl-C')
    .option('--every <duration>', 'the refresh interval for --watch', limitArgument, 1)
    .action(async (flags: { long?: true; watch?: true; every: number }) => {
      const client = createClient(io)
      await watch(io, flags, async () => {
        const status = await client.ask<typeof showStatus>(STATUS)
        io.exitCode = status.ready ? EXIT.ok : EXIT.unhealthy
        const width = widthOf(io)
        if (width === undefined || flags.long || io.flags.json || io.flags.quiet)
          return { document: status, text: () => describe(status, width) }
        const { formatShortStatus, loadMeshView } = await import('./short-status.ts')
        const view = await loadMeshView(client)
        return { document: status, text: () => forThisNode(io, formatShortStatus(status, view, width)) }
      })
    })
  examples(command, 'kairos status', 'kairos status -l', 'kairos status --json')
}

function describe(status: StatusDocument, width: number | undefined): string {
  const { peers, operators, coherence, overview } = status
  // The lines about sensors are released, so they stay where there are none, and say so.
  const ofSensors = overview?.source === 'clocks' ? '; this is of sensors, and none feeds the chain' : ''
  return list(
    [
      ['node', `${status.name}, ${status.role} of cell ${status.cell}, version ${status.version}`],
      ['mesh', status.meshId],
      ['ready', status.ready ? `yes, for ${humanDuration(status.uptimeSeconds)}` : `no: ${status.reasons.join('; ')}`],
      ['peers', `${peers.connected} connected, ${peers.known} known`],
      ...reachRows(status),
      ...status.cells.map((cell): [string, string] => ['cell', summaryText(cell)]),
      ...(status.pins === null ? [] : [['pins', pinSummaryText(status.pins)] as [string, string]]),
      ['chain', chainText(status.chain, overview?.source === 'clocks')],
      ['operators', `${operators.total}, of which ${operators.toleratedFaults} may fail or lie`],
      ...syncRows(status),
      ['coherence', coherence === null ? 'none: no sensor of this node feeds the chain' : coherenceText(coherence)],
      ['mesh coherence', `${globalText(status.global)}${ofSensors}`],
      ...(status.lines ?? []).map(({ label, text }): [string, string] => [printable(label), printable(text)]),
      ['memory', `${humanSize(status.memory.rssBytes)} of RAM`],
      ...status.warnings.map((warning): [string, string] => ['warning', warning]),
    ],
    width,
  )
}

function syncRows({ overview }: StatusDocument): [string, string][] {
  if (overview === undefined) return []
  return [
    ['T_sync', describeOwnSync(overview)],
    ['T_global', describeMeshSync(overview)],
  ]
}

/** A node of an older release does not tell how it is reached. */
function reachRows({ network }: Partial<StatusDocument>): [string, string][] {
  if (network === undefined) return []
  return [
    ['reachability', reachText(network)],
    ['links', linksText(network)],
  ]
}
