import { kairos } from '../../../protocols/shared/advice.ts'
import { createClient } from '../../base/cli/client.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { defaultVerb, examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { humanDuration, printable, table } from '../../base/cli/text.ts'
import { EXIT } from '../../base/host/error-kinds.ts'
import { listWitnessed, showWitnessStatus, type WitnessRow, type WitnessStatus } from '../journal/index.ts'
import { listLogs, showWitnessKey } from './routes.ts'
import type { LogRow } from './schemas.ts'

export const register: Register = (program, io) => {
  const witness = program.command('witness').description('show what this node witnesses of itself and of others')
  examples(witness, 'kairos witness', 'kairos witness status', 'kairos witness key')
  const command = longFlag(defaultVerb(witness, 'ls'), io)
    .description('list the logs and how far each was checked; rewritten logs come first')
    .action(async () => {
      const client = createClient(io)
      const rows: (WitnessRow | LogRow)[] = []
      for await (const row of client.rows(listWitnessed)) rows.push(row)
      for await (const row of client.rows(listLogs)) rows.push(row)
      rows.sort((a, b) => Number(b.state === 'rewritten') - Number(a.state === 'rewritten'))
      if (io.flags.json) for (const row of rows) await io.row(row, () => '')
      else await io.document(rows, (width) => witnessText(rows, width))
    })
  examples(command, 'kairos witness ls --json')
  routeVerb(witness, io, showWitnessStatus, {
    description: 'check this node’s own journal, and show the node’s four witness layers and its observed uptime',
    examples: ['kairos witness status'],
    text: (observed) => statusText(observed),
    exitCode: ({ problems }) => (problems.some(isFault) ? EXIT.unhealthy : EXIT.ok),
  })
  routeVerb(witness, io, showWitnessKey, {
    description: 'print the key that verifies this witness’s signatures',
    examples: ['kairos witness key'],
    text: ({ key }) => `${key}\n`,
  })
}

const isFault = ({ kind }: WitnessStatus['problems'][number]): boolean => kind === 'damaged' || kind === 'rewritten'
const agoText = (time: string | null): string =>
  time === null ? 'never' : `${humanDuration(Math.max(0, Date.now() - Date.parse(time)) / 1000)} ago`
const RECORDS = { micro: 'calls', meso: 'coherence', macro: 'events', meta: 'checks of journals' } as const

function statusText(status: WitnessStatus): string {
  const { size, witnesses, problems, earlierFault, layers, observation, upSeconds, spanSeconds } = status
  const fault = problems.find(isFault)
  const signers =
    witnesses === 0
      ? 'no witness has signed it'
      : `${witnesses} ${witnesses === 1 ? 'witness has' : 'witnesses have'} signed it`
  const share = spanSeconds === 0 ? 100 : Math.floor((1000 * upSeconds) / spanSeconds + 0.01) / 10
  const rows = layers.map((one) => [
    one.layer,
    RECORDS[one.layer],
    `${one.entries}`,
    one.isOn ? agoText(one.last) : 'off',
  ])
  return [
    fault === undefined
      ? `The journal is whole: it has ${size} entries, and ${signers}.`
      : printable(`The journal was ${fault.kind}: ${fault.text}. ${kairos('doctor')} says what to do.`),
    ...[earlierFault ?? [], ...problems.filter((one) => one !== fault).map(({ text }) => text)]
      .flat()
      .map((text) => printable(`Note: ${text}.`)),
    `\n${table(['LAYER', 'RECORDS', 'ENTRIES', 'LAST'], rows).trimEnd()}\n`,
    `Observed uptime: ${share} % of the last ${humanDuration(spanSeconds)}.`,
    observation === null
      ? 'No observation has been recorded yet.'
      : `The last observation is entry ${observation.index}, from ${agoText(observation.time)}.`,
  ].join('\n')
}

const STATES = { whole: 'whole', left: 'left for another one', rewritten: 'REWRITTEN' } as const

function witnessText(rows: readonly (WitnessRow | LogRow)[], width: number | undefined): string {
  if (rows.length === 0) return 'no journal was checked yet\n'
  const cells = rows.map((row) => {
    const [name, peerId] = 'peerId' in row ? [row.name, row.peerId] : namesIn(row.origin)
    const { checked, size } = row
    const state = row.state === 'whole' && 'contradicted' in row ? 'left' : row.state
    return [
      printable(name),
      String(size),
      agoText(checked),
      checked === null ? 'has not asked yet' : STATES[state],
      peerId,
    ]
  })
  return narrowTable(['NODE OR LOG', 'ENTRIES', 'CHECKED', 'STATE', 'PEER'], cells, width, { ids: ['PEER'] })
}

/** Shortens the origin of a journal, which would fill a whole line. */
function namesIn(origin: string): [name: string, peerId: string] {
  const [, peerId] = /^kairos\.mesh\/\w+\/(\w+)/.exec(origin) ?? []
  return peerId === undefined ? [origin, '-'] : ['a journal, as a log', peerId]
}
