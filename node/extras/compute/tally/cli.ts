import { InvalidArgumentError, type Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { durationArgument, examples, listArgument, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { printable, table } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { addToTally, closeTally, listTallies, MAX_VALUE, openTally, type TallyDocument } from './routes.ts'

function valuesOf(words: string[]): Record<string, number> {
  const values = new Map<string, number>()
  for (const word of words.flatMap((one) => listArgument(one))) {
    const [, counter, digits] = /^([^=]+)=(\d+)$/.exec(word) ?? []
    if (counter === undefined || Number(digits) > MAX_VALUE)
      throw new CodedError(
        'E_INVALID_INPUT',
        `${word} is not COUNTER=NUMBER with a whole number from 0 to ${MAX_VALUE}`,
      )
    if (values.has(counter)) throw new CodedError('E_INVALID_INPUT', `the counter ${counter} is given twice`)
    values.set(counter, Number(digits))
  }
  return Object.fromEntries(values)
}

function daysArgument(text: string): number {
  const days = durationArgument(text) / 86_400
  if (!Number.isInteger(days) || days > 90) throw new InvalidArgumentError('Give whole days from 1d to 90d.')
  return days
}

function totalsText({ name, counters, totals, contributions }: TallyDocument): string {
  const rows = counters.map((counter, at) => [counter, `${totals?.[at] ?? `more than ${MAX_VALUE}`}`])
  return `${table(['COUNTER', 'TOTAL'], rows)}${printable(name)} is closed with ${contributions} contributions`
}

function addAdd(tally: Command, io: Io): void {
  const command = tally
    .command('add')
    .description('send this node’s one contribution, encrypted; counters that are not named count as 0')
    .argument('<tally>', 'CELL/NAME, or NAME for a tally of this cell')
    .argument('<values...>', 'COUNTER=NUMBER')
    .option('--trustees <operators>', 'refuse unless these operators are among the trustees', listArgument)
    .action(async (name: string, words: string[], { trustees }: { trustees?: string[] }) => {
      const added = await createClient(io).ask(addToTally, { tally: name, values: valuesOf(words), trustees })
      await io.document(added, () =>
        printable(`added to ${added.name}, whose trustees are ${added.trustees.join(', ')}`),
      )
      if (added.unreached.length === 0) return
      io.exitCode = EXIT.unreachable
      io.note(
        printable(
          `The contribution counts, but did not reach ${added.unreached.join(', ')}. Run the same command again later.`,
        ),
      )
    })
  examples(command, 'kairos tally add alpha/incidents phishing=4 malware=1')
}

export const register: Register = (program, io) => {
  const tally = program.command('tally').description('sum counters without seeing single contributions')
  examples(
    tally,
    'kairos tally open incidents --counters phishing,malware --trustees beta',
    'kairos tally close incidents',
  )
  const typedRoute = { ...openTally, params: openTally.params.omit({ days: true }) }
  const open: Command = routeVerb(tally, io, typedRoute, {
    arguments: ['name'],
    flags: { counters: { value: 'names' }, trustees: { value: 'operators' } },
    description: 'open a tally that only all its trustees together can decrypt',
    examples: ['kairos tally open incidents --counters phishing,malware --trustees beta,gamma'],
    meant: async (given) => ({ ...given, days: open.getOptionValue('for') }),
    text: ({ name, counters }) =>
      io.flags.quiet ? name : `${name} is open; any node can run ${kairos(`tally add ${name} ${counters[0]}=NUMBER`)}`,
  })
  open.option('--for <duration>', 'delete the tally after this long; 30d by default', daysArgument)
  addAdd(tally, io)
  routeVerb(tally, io, closeTally, {
    description:
      'decrypt and print the totals; it needs every trustee, and three contributions from at least two other operators',
    examples: ['kairos tally close incidents'],
    text: totalsText,
    exitCode: ({ totals }) => (totals?.includes(null) === true ? EXIT.error : EXIT.ok),
  })
  routeVerb(tally, io, listTallies, {
    isDefault: true,
    description: 'list the tallies of which this node is a trustee',
    examples: ['kairos tally ls'],
    text: ({ tallies }) =>
      tallies.length === 0
        ? 'this node is a trustee of no tally'
        : table(
            ['NAME', 'STATE', 'CONTRIBUTIONS', 'TRUSTEES'],
            tallies.map(({ name, state, contributions, trustees }) => [
              name,
              state,
              `${contributions}`,
              trustees.join(','),
            ]),
          ),
  })
}
