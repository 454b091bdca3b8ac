import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { advise, noteCut, type Io } from '../../../base/cli/io.ts'
import { countArgument, durationArgument, examples, longFlag } from '../../../base/cli/program.ts'
import { writeOutput } from '../../../base/cli/output.ts'
import { printable, table } from '../../../base/cli/text.ts'
import { describeGap } from '../gaps.ts'
import { journalHistory, journalStatus } from '../routes.ts'
import type { HistoryRow } from '../schemas.ts'
import { timeArgument } from '../../../base/cli/time-argument.ts'
import { showId } from '../../../base/http/identity-routes.ts'
import { coherenceHistory, type CoherencePoint, formatT } from '../../../sensing/coherence/index.ts'

interface Flags {
  since?: number
  limit: number
  from?: number
  to?: number
  points?: number
  peer?: string
  svg?: string
}

/** The last hour comes from the node's memory, and earlier times come from its journal. */
export function register(coherence: Command, io: Io): void {
  const command = longFlag(coherence.command('history'), io, 'also show |T|² of the sensors')
    .description('show the past T_sync and T_global, oldest first')
    .option('--since <duration>', 'start this long ago', durationArgument)
    .option('--limit <n>', 'the maximum number of points', countArgument(1), 100)
    .option('--from <time>', 'read the journal from this time, or from this long ago; one day by default', timeArgument)
    .option('--to <time>', 'read the journal up to this time', timeArgument)
    .option('--peer <peer>', 'show another node, from the local copy of its journal')
    .option('--points <n>', 'the maximum number of intervals (60, or 400 for a picture)', countArgument(1, 10_000))
    .option('--svg <file>', 'draw the history from the journal', String)
    .action(async ({ since, limit, ...flags }: Flags) => {
      const begin = since === undefined ? undefined : Math.max(0, Date.now() - since * 1000)
      const { svg, ...range } = { ...flags, from: flags.from ?? begin ?? (flags.to ?? Date.now()) - DAY_MS }
      if (svg !== undefined) return draw(io, svg, range)
      if (flags.from !== undefined || flags.to !== undefined || flags.peer !== undefined) return showRange(io, range)
      const document = await createClient(io).ask(coherenceHistory, { since: begin, limit })
      const rows = document.points.map((point) => [...pointColumns(point), ...(io.isLong ? sensorColumns(point) : [])])
      await io.document(document, () => table([...HEADER, ...(io.isLong ? SENSOR_HEADER : [])], rows))
      noteCut(io, restOf(document.points, limit, begin))
    })
  examples(
    command,
    'kairos coherence history --since 10m --limit 20',
    'kairos coherence history --from 30d --points 60',
    'kairos coherence history --from 7d --svg week.svg',
  )
}

/** The node's memory begins at its start and drops old points, so it may not reach back as far as was asked. */
function restOf(points: readonly CoherencePoint[], limit: number, beginMs: number | undefined): string | undefined {
  if (points.length === limit) return 'there may be earlier points: a higher --limit, or --from TIME'
  const [first, second] = points
  if (beginMs === undefined || first === undefined || second === undefined) return undefined
  if (first.time - beginMs <= 2 * (second.time - first.time)) return undefined
  return `there may be earlier points in the journal: --from ${new Date(beginMs).toISOString()}`
}

const DAY_MS = 86_400_000

type Range = Pick<Flags, 'to' | 'points' | 'peer'> & { from: number }

async function showRange(io: Io, { points = 60, ...range }: Range): Promise<void> {
  const header = 'FROM                      VALUES  T_SYNC  LEAST  GREATEST  IN STEP  MADE FROM\n'
  await io.write(io.flags.json === true ? '' : header)
  let count = 0
  for await (const row of createClient(io).rows(journalHistory, { ...range, points })) {
    await io.row(row, () => rangeText(row))
    count += 1
  }
  noteCut(io, await describeGap(createClient(io).ask(journalStatus), range.from))
  if (count === 0)
    advise(io, `no coherence was recorded in that time; ${kairos('journal head')} tells when the journal begins`)
}

function rangeText({ from, count, mean, min, max, collapsed, source }: HistoryRow): string {
  const [usual, least, greatest] = [mean, min, max].map((square) => Math.sqrt(square).toFixed(2))
  const values = `${usual!.padStart(6)}  ${least!.padStart(5)}  ${greatest!.padStart(8)}`
  return `${from}  ${String(count).padStart(6)}  ${values}  ${`${Math.round(100 * collapsed)} %`.padStart(7)}  ${source}\n`
}

async function draw(io: Io, file: string, { points = 400, to = Date.now(), ...range }: Range): Promise<void> {
  const client = createClient(io)
  const all = await Array.fromAsync(client.rows(journalHistory, { ...range, to, points }))
  // One line must not join two sources.
  const rows = all.some(({ source }) => source === 'sensors') ? all.filter(({ source }) => source === 'sensors') : all
  noteCut(io, await describeGap(client.ask(journalStatus), range.from))
  if (rows.length === 0)
    throw new CodedError('E_JOURNAL_EMPTY', 'no coherence was recorded in that time, so there is nothing to draw', {
      hint: `${kairos('journal head')} tells when the journal begins`,
    })
  const name = range.peer ?? (await client.ask(showId)).name
  const { historyPicture } = await import('./history-picture.ts')
  const picture = Buffer.from(historyPicture(rows, { name, from: range.from, to, points }))
  if (!(await writeOutput(io, file, [picture], { isText: true, replaces: true }))) return
  await io.document({ file, points: rows.length }, () => `saved to ${printable(file)}\n`)
}

const HEADER = ['TIME', 'T_SYNC', '', 'T_GLOBAL', '']
const SENSOR_HEADER = ['|T|²', 'MESH |T|²']

function pointColumns({ time, tSync, tGlobal }: CoherencePoint): string[] {
  return [
    new Date(time).toISOString(),
    formatT(tSync?.value),
    tSync ? `${tSync.signal ?? 'clock'} ${tSync.isInStep ? 'in step' : 'not in step'}` : '',
    formatT(tGlobal?.value),
    tGlobal ? `${tGlobal.signal ?? tGlobal.source} ${tGlobal.isLocked ? 'locked' : 'not locked'}` : '',
  ]
}

function sensorColumns({ magnitudeSquared, global }: CoherencePoint): string[] {
  return [
    magnitudeSquared?.toFixed(3) ?? '-',
    global?.isUnknown ? 'unknown' : (global?.magnitudeSquared.toFixed(3) ?? '-'),
  ]
}
