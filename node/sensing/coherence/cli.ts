import type { Command } from 'commander'
import { formatOverview } from './overview/screen.ts'
import { showCoherence, showOverview } from './routes.ts'
import type { CellRow, CoherenceDocument, CoherenceValue, ReportRow, SensorsDocument } from './schemas.ts'
import { createClient } from '../../base/cli/client.ts'
import { chance, coherenceText, globalText, outlookText, lockStatusText } from './text.ts'
import type { Io } from '../../base/cli/io.ts'
import { defaultVerb, examples, limitArgument, longFlag, type Register } from '../../base/cli/program.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { humanDuration, list } from '../../base/cli/text.ts'
import { watch } from '../../base/cli/watch.ts'
import { registerCoherenceAnalyze } from './analyze/cli.ts'

export const register: Register = (program, io) => {
  const coherence = program
    .command('coherence')
    .description('show T_sync and T_global, of the sensors or of the machines’ clocks, and analyse recordings')
  examples(coherence, 'kairos coherence', 'kairos coherence history --json')
  registerLive(coherence, io)
  registerCoherenceAnalyze(coherence, io)
}

function registerLive(coherence: Command, io: Io): void {
  const command = longFlag(
    defaultVerb(coherence, 'show'),
    io,
    'also show the transducers and the reports of the sensors',
  )
    .description('show this node’s T_sync, the signed T_global, and which node is out of step')
    .option('--clocks', 'show the coherence of the machines’ clocks, even if the mesh has sensors')
    .option('--watch', 'refresh until Ctrl-C')
    .option('--every <duration>', 'the refresh interval for --watch', limitArgument, 1)
    .action(async (flags: { clocks?: true; watch?: true; every: number }) => {
      const client = createClient(io)
      await watch(io, flags, async () => {
        const document = await client.ask(showCoherence)
        const overview = await client.ask(showOverview, flags.clocks ? { source: 'clocks' } : {})
        const isBeside = !flags.clocks && overview.source === 'clocks' && overview.feedsChain
        const below = isBeside ? await client.ask(showOverview, { source: 'sensors' }) : undefined
        const { global } = document
        const text = (width: number | undefined): string =>
          [
            formatOverview(overview, width),
            ...(below ? [formatOverview(below, width, true)] : []),
            ...(io.isLong && !flags.clocks && global ? [describe({ ...document, global }, width)] : []),
          ].join('\n')
        return { document: { ...document, overview }, text }
      })
    })
  examples(command, 'kairos coherence', 'kairos coherence --clocks', 'kairos coherence --json')
}

function describe(document: SensorsDocument, width?: number): string {
  const { emissary, master, sync, standing, global, outlook, reports, cells } = document
  const own = (value: CoherenceValue | null) =>
    value === null ? (emissary ? 'does not run in this role' : 'has no sensor on this node') : coherenceText(value)
  const facts = list(
    [
      ['emissary', own(emissary)],
      ['master', own(master)],
      [
        'sync',
        sync === null ? own(emissary ?? master) : `${coherenceText(sync)}, Δ|T| ${sync.deltaMagnitude.toFixed(3)}`,
      ],
      ...(standing ? [['this node', lockStatusText(standing, document.reference)] as [string, string]] : []),
      ['mesh', globalText(global)],
      ...(outlook && global.weightReporting > 0 ? [['sites', outlookText(outlook)] as [string, string]] : []),
      ['together', document.togetherText ?? 'unknown (this node has no slots of two sites)'],
    ],
    width,
  )
  const drop = ['WEIGHT', 'AGE', 'CELL']
  const rows = reports.map((report) => reportColumns(report, document.reference))
  return [
    facts,
    ...(cells.length === 0 ? [] : [narrowTable(CELL_HEADER, cells.map(cellColumns), width, { drop: ['AGE'] })]),
    ...(rows.length === 0 ? [] : [narrowTable(REPORT_HEADER, rows, width, { drop })]),
  ].join('\n')
}

const CELL_HEADER = ['CELL', 'SITES', 'REPORTS', 'DISSENT', '|T|²', 'ANGLE', 'AGE']

function cellColumns(row: CellRow): string[] {
  const counts = [row.sites, row.reports, row.dissenting].map(String)
  return [row.cell, ...counts, row.magnitudeSquared.toFixed(3), angleText(row), humanDuration(row.ageSeconds)]
}

function angleText({ t: [re, im], magnitudeSquared }: CellRow | ReportRow): string {
  return magnitudeSquared === 0 ? '-' : `${Math.round((Math.atan2(im, re) * 180) / Math.PI) || 0}°`
}

const LOCK_STATUSES: Partial<Record<string, string[]>> = { warming: ['warming up'], 'off-rhythm': ['off the rhythm'] }
const REPORT_HEADER = ['NODE', 'ROLE', 'CELL', 'WEIGHT', '|T|²', 'ANGLE', '', 'AGE', 'STATE']

function reportColumns(report: ReportRow, reference: CoherenceDocument['reference']): string[] {
  const state = report.standing?.state ?? ''
  const standing = state === 'off-rhythm' && reference === 'mesh' ? ['out of step'] : (LOCK_STATUSES[state] ?? [])
  return [
    report.name,
    report.role,
    report.cell,
    report.weight.toFixed(2),
    report.magnitudeSquared.toFixed(3),
    angleText(report),
    `${report.collapsed ? 'phase-locked, ' : ''}${chance(report.falseAlarm)}`,
    humanDuration(report.ageSeconds),
    [report.state, ...(report.dissents ? ['dissents'] : []), ...standing].join(', '),
  ]
}
