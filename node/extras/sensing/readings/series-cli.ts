import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import { confirm } from '../../../base/cli/confirm.ts'
import type { Io } from '../../../base/cli/io.ts'
import { narrowTable } from '../../../base/cli/narrow.ts'
import { examples, longFlag } from '../../../base/cli/program.ts'
import { counted, printable, someOf } from '../../../base/cli/text.ts'
import { zonedTimeArgument } from '../../../base/cli/time-argument.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { timeText, whereText } from './past/text.ts'
import { eraseReadings, listSeries } from './read-routes.ts'
import { selectionFlags, type SpanFlags } from './span-flags.ts'

type Flags = Omit<SpanFlags, 'partial'>

export function registerSeries(signal: Command, io: Io): void {
  const command = signal.command('series').description('list the series of a kept signal')
  longFlag(selectionFlags(command), io).action(async (name: string, { from, to, site, where }: Flags) => {
    const document = await createClient(io).ask(listSeries, { name, from, to, site, where })
    for (const text of document.missing) io.note(`warning: ${printable(text)}`)
    const rows = document.series.map((one) => [one.site, String(one.readings), timeText(one.lastMs), one.series || '-'])
    await io.document(document, (width) =>
      rows.length === 0
        ? printable(`${name} has no series${whereText(where)}${(from ?? to) === undefined ? '' : ' in this span'}.`)
        : narrowTable(['SITE', 'READINGS', 'LAST', 'SERIES'], rows, width, { drop: ['LAST'] }),
    )
  })
  examples(command, 'kairos signal series home', 'kairos signal series home --where room=kitchen')
}

export function registerErase(signal: Command, io: Io): void {
  const command = selectionFlags(
    signal.command('erase').description('remove kept readings of a span or a series for good'),
    zonedTimeArgument,
  )
    .option('-y, --yes', 'do not ask')
    .action(async (name: string, { yes, ...flags }: Flags & { yes?: true }) => {
      const { from, to, site = 'all of its sites', where } = flags
      const span = `from ${from === undefined ? 'the beginning' : timeText(from)} until ${to === undefined ? 'now' : timeText(to)}`
      if (yes !== true)
        await confirm(io, printable(`The cell deletes the readings of ${name}${whereText(where)} ${span}, of ${site}.`))
      const document = await createClient(io).ask(eraseReadings, { ...flags, name })
      await io.document(document, () => erasedText(document))
      if (document.isPartial)
        throw new CodedError(
          'E_READINGS_PARTIAL',
          `the erasure did not reach ${printable(someOf(document.otherSites))}, where readings of ${name} may remain`,
          {
            hint: 'repeat the command when all members are back; with --site, it concerns only that site',
          },
        )
    })
  examples(command, 'kairos signal erase home --from 2h --to 1h --where room=kitchen --yes')
}

function erasedText({ name, sites, otherCells, otherSites = [] }: DocumentOf<typeof eraseReadings>): string {
  const hosts = [...new Set(sites.flatMap((site) => site.hosts))]
  const lines = [
    ...sites.map(({ name: site, readings, isPending }) => {
      const backlog = isPending ? '; the site did not hand in its backlog, which is erased when it does' : ''
      return `erased ${counted(readings, 'reading')} of ${name} from ${site}${backlog}`
    }),
    ...otherSites.map(
      (site) =>
        `Nothing was erased at ${site}, which did not answer and has never handed in ${name}. If it keeps that signal, repeat the command later.`,
    ),
    ...otherCells.map(
      (cell) => `Nothing was erased in the cell ${cell}. Run the command on one of its full nodes too.`,
    ),
    hosts.length === 0
      ? 'No host has a copy.'
      : `Copies are at ${hosts.join(' and ')}. A host releases them when it is next reached and its retention time has passed.`,
    `The old blocks leave each disk with its next collection, or with ${kairos('repo gc')}.`,
    'Earlier backups, exports and proofs still hold the readings, and the index that the site signed keeps their sums.',
  ]
  return lines.map(printable).join('\n')
}
