import { InvalidArgumentError, type Command } from 'commander'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { createClient } from '../../../../base/cli/client.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { narrowTable } from '../../../../base/cli/narrow.ts'
import { isPipeOrDevice, isStdout, refuseExisting, STDOUT, writeOutput } from '../../../../base/cli/output.ts'
import { examples, type Register } from '../../../../base/cli/program.ts'
import { routeVerb } from '../../../../base/cli/route-verb.ts'
import { printable } from '../../../../base/cli/text.ts'
import { glyphMeant } from '../../../../records/glyphs/index.ts'
import { calendarOf } from './calendar.ts'
import { addReminder, exportReminders, listReminders, removeReminder, type Reminder } from './routes.ts'
import { DAYS, inZone, zoneCalled } from './schedule.ts'

const RANGES: Record<string, string> = { daily: 'mon-sun', weekdays: 'mon-fri', weekends: 'sat-sun' }
const FULL_DAYS = ['monday', 'tuesday', 'wednesday', 'thursday', 'friday', 'saturday', 'sunday']

interface RemindFlags {
  at: string
  on?: Reminder['days']
  zone?: string
  channel?: string
  calendar?: string
}

export const register: Register = (program, io) => {
  const practice = program
    .command('practice')
    .description('set reminders to practise with a glyph, and gather the mesh')
  examples(practice, 'kairos practice remind resonance --at 21:30', 'kairos practice ls')
  registerRemind(practice, io)
  routeVerb(practice, io, listReminders, {
    name: 'ls',
    description: 'list the reminders of this node',
    examples: ['kairos practice ls'],
    isTable: true,
    text: ({ reminders }, width) => (reminders.length === 0 ? 'this node has no reminders' : tableOf(reminders, width)),
  })
  routeVerb(practice, io, removeReminder, {
    description: 'remove a reminder; a calendar that has imported it keeps its copy',
    examples: ['kairos practice rm 3f9a1c07'],
    text: (reminder) => printable(`removed ${described(reminder)}`),
  })
  const calendar = practice
    .command('calendar')
    .description('write all reminders as an iCalendar file')
    .option('-o, --output <file>', 'the new file; the default is standard output')
    .action(async ({ output = STDOUT }: { output?: string }) => {
      if (await writeOutput(io, output, createClient(io).bytes(exportReminders), { isText: true }))
        await io.document({ output }, () => printable(`saved to ${output}`))
    })
  examples(calendar, 'kairos practice calendar -o practice.ics')
}

function registerRemind(practice: Command, io: Io): void {
  const command = practice
    .command('remind <glyph>')
    .description('set a reminder of a glyph for a time of day')
    .requiredOption('--at <time>', 'the time of day, as HH:MM')
    .option('--on <days>', 'such as mon,thu or mon-fri; the default is every day', daysArgument)
    .option('--zone <zone>', 'such as Europe/Berlin; the default is the time zone of this machine')
    .option('--channel <name>', 'also send the reminder to this channel')
    .option('--calendar <file>', 'also write the reminder to a new iCalendar file')
    .action(async (text: string, { calendar, on, zone = ownZone(io), ...flags }: RemindFlags) => {
      const client = createClient(io)
      if (calendar !== undefined && !isStdout(calendar) && !(await isPipeOrDevice(calendar)))
        await refuseExisting(calendar, 'choose another file, or remove it')
      const wish = { glyph: await glyphMeant(client, text), zone, ...(on && { days: on }), ...flags }
      let adding: Promise<Reminder> | undefined
      const add = () => (adding ??= client.ask(addReminder, wish))
      // The reminder is set only when the file's first bytes are wanted, so a wrong path sets none.
      async function* file() {
        yield Buffer.from(calendarOf([await add()], Date.now()))
      }
      if (calendar !== undefined && !(await writeOutput(io, calendar, file(), { isText: true }))) return
      const reminder = await add()
      const saved = calendar === undefined ? '' : `, saved to ${calendar}`
      await io.document(reminder, () =>
        io.flags.quiet ? reminder.id : printable(`set ${described(reminder)}, next on ${nextText(reminder)}${saved}`),
      )
      if ((calendar ?? flags.channel) === undefined)
        io.note(
          'The desktop application and the Practice room show it. To get it elsewhere, add --channel or --calendar.',
        )
    })
  examples(
    command,
    'kairos practice remind resonance --at 21:30',
    'kairos practice remind box --at 8:15 --on mon-fri --channel phone',
    'kairos practice remind tide --at 7:00 --zone Asia/Tokyo --calendar tide.ics',
  )
}

/** The node may run on a server in another zone, so the zone is that of the command. */
function ownZone({ env }: Io): string {
  const zone = zoneCalled(env['TZ']?.replace(/^:/, '') || (new Intl.DateTimeFormat().resolvedOptions().timeZone ?? ''))
  if (zone !== undefined) return zone
  throw new CodedError('E_USAGE', 'the time zone of this machine has no known name', {
    hint: 'give one with --zone, such as --zone Europe/Berlin',
  })
}

function daysArgument(text: string): Reminder['days'] {
  const days = text
    .toLowerCase()
    .split(',')
    .flatMap((part) => {
      const ends = (Object.hasOwn(RANGES, part) ? RANGES[part]! : part).split('-').map((name) => name.trim())
      const [from = -1, to = from] = ends.map((name) =>
        FULL_DAYS.findIndex((day) => name.length >= 2 && day.startsWith(name)),
      )
      if (from < 0 || to < 0 || ends.length > 2) throw new InvalidArgumentError('Give days such as mon,thu or mon-fri.')
      return [...DAYS, ...DAYS].slice(from, (to < from ? to + DAYS.length : to) + 1)
    })
  return [...new Set(days)]
}

const daysText = ({ days }: Reminder): string => (days.length === DAYS.length ? 'daily' : days.join(','))

function described(reminder: Reminder): string {
  const { id, glyph, at, zone } = reminder
  return `reminder ${id}: ${glyph}, ${daysText(reminder)} at ${at} ${zone}`
}

function nextText({ next, zone }: Reminder): string {
  return inZone(zone, Date.parse(next)).toPlainDateTime().toString({ smallestUnit: 'minute' }).replace('T', ' ')
}

function tableOf(reminders: readonly Reminder[], width: number | undefined): string {
  const rows = reminders.map((one) =>
    [one.id, one.glyph, one.at, daysText(one), one.zone, one.channel ?? '-', nextText(one)].map(printable),
  )
  return narrowTable(['ID', 'GLYPH', 'AT', 'DAYS', 'ZONE', 'CHANNEL', 'NEXT'], rows, width, {
    drop: ['CHANNEL', 'NEXT'],
  })
}
