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
import { describeWaiting } from './health.ts'
import { describeMeshSync, describeOwnSync } from './sync-text.ts'
import { watch } from '../../base/cli/watch.ts'
import { peerFlag } from '../../base/cli/peer-flag.ts'

export const register: Register = (program, io) => {
  const command = program
    .command('status')
    .description('show the status of this node and the mesh; exit code 5 if the node is not ready')
    .option('-l, --long', 'show the details of this node instead of the table of nodes')
    .option('--watch', 'refresh until Ctrl-C')
    .option('--every <duration>', 'the refresh interval for --watch', limitArgument, 1)
    .action(async (flags: { long?: true; watch?: true; every: number }) => {
      const client = createClient(io)
      await watch(io, flags, async () => {
        const status = await client.ask<typeof showStatus>(STATUS)
        io.exitCode = status.ready ? EXIT.ok : EXIT.unhealthy
        if (flags.long || io.flags.json || io.flags.quiet)
          return { document: status, text: (width) => describe(status, width) }
        const { formatShortStatus, loadMeshView } = await import('./short-status.ts')
        const view = { ...(await loadMeshView(client, status.role)), isElsewhere: io.peer !== undefined }
        return { document: status, text: (width) => formatShortStatus(status, view, width, io) }
      })
    })
  examples(
    peerFlag(command, io, 'status'),
    'kairos status',
    'kairos status --peer nas',
    'kairos status -l',
    'kairos status --json',
  )
}

function describe(status: StatusDocument, width: number | undefined): string {
  const { peers, operators } = status
  return list(
    [
      ['node', `${status.name}, ${status.role} of cell ${status.cell}, version ${status.version}`],
      ['mesh', status.meshId],
      ['ready', status.ready ? `yes, for ${humanDuration(status.uptimeSeconds)}` : `no: ${status.reasons.join('; ')}`],
      ['peers', `${peers.connected} connected, ${peers.known} known`],
      ['reachability', reachText(status.network)],
      ['links', linksText(status.network)],
      ...status.cells.map((cell): [string, string] => ['cell', summaryText(cell)]),
      ...(status.pins === null ? [] : [['pins', pinSummaryText(status.pins)] as [string, string]]),
      ['chain', chainText(status.chain)],
      ['operators', `${operators.total}, of which ${operators.toleratedFaults} may fail or lie`],
      ...syncRows(status),
      ...(status.lines ?? []).map(({ label, text }): [string, string] => [printable(label), printable(text)]),
      ['memory', `${humanSize(status.memory.rssBytes)} of RAM`],
      ...(status.waiting ?? [])
        .map(describeWaiting)
        .map(([label, text]): [string, string] => [label.toLowerCase(), printable(text)]),
      ...status.warnings.map((warning): [string, string] => ['warning', warning]),
    ],
    width,
  )
}

/** The lines about sensors appear only where there are some. */
function syncRows({ overview, coherence, global }: StatusDocument): [string, string][] {
  const rows: [string, string][] = []
  if (overview !== undefined) rows.push(['T_sync', describeOwnSync(overview)], ['T_global', describeMeshSync(overview)])
  if (coherence !== null) rows.push(['coherence', coherenceText(coherence)])
  if (global) rows.push(['mesh coherence', globalText(global)])
  return rows
}
