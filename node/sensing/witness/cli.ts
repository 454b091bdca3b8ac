import { createClient } from '../../base/cli/client.ts'
import { narrowTable } from '../../base/cli/narrow.ts'
import { defaultVerb, examples, longFlag, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { humanDuration, printable } from '../../base/cli/text.ts'
import { listWitnessed, type WitnessRow } from '../journal/index.ts'
import { listLogs, showWitnessKey } from './routes.ts'
import type { LogRow } from './schemas.ts'

export const register: Register = (program, io) => {
  const witness = program.command('witness').description('show the journals and logs that this node witnesses')
  examples(witness, 'kairos witness', 'kairos witness key')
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
  routeVerb(witness, io, showWitnessKey, {
    name: 'key',
    description: 'print the key that verifies this witness’s signatures',
    examples: ['kairos witness key'],
    text: ({ key }) => `${key}\n`,
  })
}

const STATES = { whole: 'whole', left: 'left for another one', rewritten: 'REWRITTEN' } as const

function witnessText(rows: readonly (WitnessRow | LogRow)[], width: number | undefined): string {
  if (rows.length === 0) return 'no journal was checked yet\n'
  const now = Date.now()
  const cells = rows.map((row) => {
    const [name, peerId] = 'peerId' in row ? [row.name, row.peerId] : namesIn(row.origin)
    const { checked, size, state } = row
    const ago = checked === null ? 'never' : `${humanDuration(Math.max(0, now - Date.parse(checked)) / 1000)} ago`
    return [printable(name), String(size), ago, checked === null ? 'has not asked yet' : STATES[state], peerId]
  })
  return narrowTable(['NODE OR LOG', 'ENTRIES', 'CHECKED', 'STATE', 'PEER'], cells, width, { ids: ['PEER'] })
}

/** Shortens the origin of a journal, which would fill a whole line. */
function namesIn(origin: string): [name: string, peerId: string] {
  const [, peerId] = /^kairos\.mesh\/\w+\/(\w+)/.exec(origin) ?? []
  return peerId === undefined ? [origin, '-'] : ['a journal, as a log', peerId]
}
