import { InvalidArgumentError } from 'commander'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { narrowTable } from '../../../../base/cli/narrow.ts'
import { advise } from '../../../../base/cli/io.ts'
import { durationArgument, type Register } from '../../../../base/cli/program.ts'
import { routeVerb } from '../../../../base/cli/route-verb.ts'
import { humanDuration, printable } from '../../../../base/cli/text.ts'
import { parseDuration } from '../../../../base/config/units.ts'
import { glyphMeant } from '../../../../records/glyphs/index.ts'
import { addGathering, cancelGathering, listGatherings, type Gathering } from './routes.ts'

export const register: Register = (practice, io) => {
  routeVerb(practice, io, addGathering, {
    name: 'gather',
    arguments: ['glyph'],
    description: 'invite the mesh to practise a glyph together',
    flags: {
      glyph: { help: 'its name or CID' },
      at: {
        value: 'time',
        help: 'such as 21:30 on this machine, 2027-03-01T12:00Z, now, or 10m from now',
        parse: startArgument,
      },
      seconds: { name: 'for', value: 'duration', help: 'how long it lasts, such as 10m', parse: durationArgument },
    },
    examples: ['kairos practice gather resonance --at 21:30 --for 10m'],
    meant: async (given, client) => ({ ...given, glyph: await glyphMeant(client, given.glyph) }),
    text: (one) => (io.flags.quiet ? one.id : `announced ${described(one)}`),
    after: () => advise(io, `The Practice room of each page counts down to it; ${kairos('ui')} opens the page.`),
  })
  routeVerb(practice, io, listGatherings, {
    description: 'list the gatherings of the mesh',
    examples: ['kairos practice gatherings'],
    isTable: true,
    text({ gatherings }, width) {
      const rows = gatherings.map((one) => [one.id, one.glyph, startText(one), humanDuration(one.seconds), one.node])
      if (rows.length === 0) return 'no node that answers has announced a gathering'
      return narrowTable(
        ['ID', 'GLYPH', 'AT', 'FOR', 'NODE'],
        rows.map((row) => row.map(printable)),
        width,
        {},
      )
    },
  })
  routeVerb(practice, io, cancelGathering, {
    examples: ['kairos practice cancel 3f9a1c07'],
    text: (one) => `cancelled ${described(one)}`,
  })
}

const startText = ({ at }: Gathering): string => at.replace(/\.\d+/, '')
const described = (one: Gathering): string =>
  printable(`gathering ${one.id}: ${one.glyph} at ${startText(one)} for ${humanDuration(one.seconds)}`)

function startArgument(text: string): number {
  const [, hours, minutes] = /^([01]?\d|2[0-3]):([0-5]\d)$/.exec(text) ?? []
  if (hours !== undefined) {
    const start = new Date()
    if (start.setHours(Number(hours), Number(minutes), 0, 0) < Date.now() - 60_000) start.setDate(start.getDate() + 1)
    return start.getTime()
  }
  const ahead = text === 'now' ? 0 : /[a-z]$/.test(text) ? parseDuration(text) : undefined
  if (ahead !== undefined) return Math.round(Date.now() + 1000 * ahead)
  if (/^\d{4}-\d\d-\d\d/.test(text) && Date.parse(text) >= 0) return Date.parse(text)
  throw new InvalidArgumentError('Give a time such as 21:30 or 2027-03-01T12:00Z, or how soon it is: 10m.')
}
