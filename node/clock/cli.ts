import { examples, type Register } from '../cli/program.ts'
import { routeVerb } from '../cli/route-verb.ts'
import { list, printable } from '../cli/text.ts'
import { resetClock, showClock, trustClock, type ClockDocument } from './routes.ts'
import { spanText } from './span-text.ts'

export const register: Register = (program, io) => {
  const clock = program.command('clock').description('check, confirm or undo a jump of this machine’s clock')
  examples(clock, 'kairos clock')
  routeVerb(clock, io, showClock, {
    name: 'status',
    isDefault: true,
    description: 'show the machine’s clock beside the time that the node trusts',
    examples: ['kairos clock status'],
    text: statusText,
  })
  routeVerb(clock, io, trustClock, {
    name: 'trust',
    description: 'confirm that the clock is right after a large jump ahead, such as a long downtime',
    examples: ['kairos clock trust'],
    text: (document) => doneText(document, 'The clock was already trusted.'),
  })
  routeVerb(clock, io, resetClock, {
    name: 'reset',
    description: 'undo a wrong jump ahead once the clock is right again; open tickets become void',
    examples: ['kairos clock reset'],
    text: (document) => doneText(document, 'Nothing has recorded a future time.'),
  })
}

function statusText({ system, trusted, jumpMs, cell, chain }: ClockDocument): string {
  const verdict = jumpMs === 0 ? 'trusted' : `not trusted: it has jumped ${spanText(jumpMs)} ahead`
  return list([
    ['machine', `${system}, ${verdict}`],
    ['node', trusted],
    ['cell', cell ?? 'none'],
    ['chain', chain ?? 'none'],
  ])
}

function doneText({ done }: ClockDocument, otherwise: string): string {
  return (done.length === 0 ? [otherwise] : done).map((line) => `${printable(line)}\n`).join('')
}
