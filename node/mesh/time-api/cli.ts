import { kairos } from '../../../protocols/shared/advice.ts'
import { examples, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { printable, table } from '../../base/cli/text.ts'
import { registerStamps } from './cli-stamp.ts'
import { listTimeSources, resetClock, showTime, trustClock, type TimeDocument, type TimeSource } from './routes.ts'
import { spanText, aheadOrBehind, msText } from '../time/index.ts'

const STATE_NOTES = {
  'in step': [],
  listening: [`This node is not in step with the mesh yet; see ${kairos('time sources')}.`],
  holdover: [`Too few validators answer, so the bound is growing; see ${kairos('time sources')}.`],
}

export const register: Register = (program, io) => {
  const time = program.command('time').description('show mesh time, stamp files with it, and handle jumps of the clock')
  examples(time, 'kairos time')
  routeVerb(time, io, showTime, {
    name: 'status',
    isDefault: true,
    description: 'show mesh time with its error bound, and how far this machine’s clock is off',
    examples: ['kairos time status', 'kairos time status --json'],
    text: statusText,
  })
  routeVerb(time, io, listTimeSources, {
    description: 'list the validators whose clocks this node measures',
    examples: ['kairos time sources'],
    text: ({ sources }) => sourcesText(sources),
  })
  registerStamps(time, io)
  routeVerb(time, io, trustClock, {
    description: 'confirm that this machine’s clock is right after a large jump ahead, such as a long downtime',
    examples: ['kairos time trust'],
    text: ({ done }) => doneText(done, 'The clock was already trusted.'),
  })
  routeVerb(time, io, resetClock, {
    description: 'undo a wrong jump ahead once the clock is right again; open tickets may become void',
    examples: ['kairos time reset'],
    text: ({ done }) => doneText(done, 'Nothing has recorded a future time.'),
  })
}

function statusText({ time, state, boundMs, utcBoundMs, hostAheadMs, jumpMs, behindMs }: TimeDocument): string {
  const bound = boundMs === null ? '(no bound)' : `± ${msText(boundMs)}`
  const utc = utcBoundMs === null ? 'UTC not vouched for' : `UTC ± ${msText(utcBoundMs)}`
  const jump = `This machine’s clock has jumped ${spanText(jumpMs)} ahead. If it is right, run ${kairos('time trust')}.`
  const back = `This machine’s clock has gone back ${spanText(behindMs)}. Set it, or run ${kairos('time reset')} if it is right.`
  const first = `${time} ${bound}; ${utc}; this machine is ${aheadOrBehind(hostAheadMs)}`
  return [first, ...STATE_NOTES[state], ...(jumpMs > 0 ? [jump] : behindMs > 0 ? [back] : [])].join('\n')
}

function sourcesText(sources: readonly TimeSource[]): string {
  if (sources.length === 0) return 'This node is the only validator, so the clock of its machine is the mesh time.'
  const rows = sources.map(({ name, cell, state, via, offsetMs, delayMs, hostAheadMs }) => [
    name,
    cell,
    state,
    offsetMs === null ? '' : aheadOrBehind(offsetMs),
    delayMs === null ? '' : `${msText(delayMs)} by ${via}`,
    hostAheadMs === null ? '' : aheadOrBehind(hostAheadMs),
  ])
  return table(['VALIDATOR', 'CELL', 'STATE', 'MESH TIME', 'ROUND TRIP', 'MACHINE'], rows)
}

function doneText(done: readonly string[], otherwise: string): string {
  return (done.length === 0 ? [otherwise] : done).map((line) => `${printable(line)}\n`).join('')
}
