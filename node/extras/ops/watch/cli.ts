import type { Command } from 'commander'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { durationArgument, examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { folded, humanDuration, printable, table } from '../../../base/cli/text.ts'
import type { DocumentOf } from '../../../base/http/route.ts'
import { registerReplay } from './cli-replay.ts'
import {
  listAlerts,
  listChanges,
  relearnSeries,
  routeAlerts,
  silenceAlert,
  unsilenceAlert,
  MAX_HISTORY,
  USUAL_HISTORY,
} from './routes.ts'

export const register: Register = (program, io) => {
  const alerts = program.command('alert').description('show alerts, and choose where they are sent')
  examples(alerts, 'kairos alerts', 'kairos alert to ops', 'kairos alert silence stalled/heat --for 2h')
  routeVerb(alerts, io, listAlerts, {
    name: 'ls',
    isDefault: true,
    description: 'list the current alerts of this node and its cell',
    examples: ['kairos alert ls --json'],
    ownView: { what: 'alerts', roles: ['light', 'witness', 'relay'] },
    text: (document, width, _, role) => listText(document, width, role),
  })
  routeVerb(alerts, io, listChanges, {
    description: 'list what has fired, resolved or been silenced',
    examples: ['kairos alert history --limit 200'],
    flags: { limit: { short: '-n' } },
    cut: ({ changes }, { limit = USUAL_HISTORY }) =>
      changes.length === limit && limit < MAX_HISTORY
        ? `there may be earlier changes: --limit ${MAX_HISTORY} lists all that are kept`
        : undefined,
    text: ({ changes }) =>
      changes.length === 0
        ? 'No alert has been raised on this node.'
        : table(
            ['TIME', 'CHANGE', 'ALERT', 'WHAT'],
            changes.map(({ time, change, id, text }) => [time.replace(/\.\d+/, ''), change, id, text]),
          ),
  })
  registerTo(alerts, io)
  registerSilence(alerts, io)
  routeVerb(alerts, io, unsilenceAlert, {
    examples: ['kairos alert unsilence stalled/heat'],
    text: ({ id }) => `${id} is no longer silenced`,
  })
  routeVerb(alerts, io, relearnSeries, {
    description: 'forget the usual values of a series and which of its sites were in step, and learn them again',
    examples: ['kairos alert relearn heat'],
    text: ({ name }) => `${printable(name)} is learning again`,
  })
  registerReplay(alerts, io)
}

function registerTo(parent: Command, io: Io): void {
  const command = parent
    .command('to')
    .description('send a test and then all alerts to these channels; browsers that have subscribed get them too')
    .argument('[channel...]', `channels from ${kairos('channel ls')}`)
    .option('--none', 'send alerts only to browsers')
    .option('--no-test', 'send no test messages')
    .action(async (channels: string[], { none = false, test }: { none?: boolean; test: boolean }) => {
      if (none === channels.length > 0) throw new CodedError('E_USAGE', 'name at least one channel, or give --none')
      const routed = await createClient(io).ask(routeAlerts, { channels, test })
      const to = [...routed.to, ...(routed.browsers ?? [])]
      await io.document(routed, () => `${toText(to)}${test && !none ? ' The test message was accepted.' : ''}`)
    })
  examples(command, 'kairos alert to ops pager', 'kairos alert to --none')
}

function registerSilence(parent: Command, io: Io): void {
  const command = parent
    .command('silence')
    .description('stop sending an alert for a time, even before it fires')
    .argument('<id>', 'the id of an alert, or a kind such as stalled')
    .option('--for <duration>', 'how long; the default is 2h', durationArgument)
    .option('--reason <text>', 'a note for the history')
    .action(async (id: string, { for: forSeconds = 7200, reason }: { for?: number; reason?: string }) => {
      const silence = await createClient(io).ask(silenceAlert, { id, forSeconds, reason })
      if (silence.matches === 0) io.note(`no current alert has the id or the kind ${id}`)
      await io.document(silence, () => `${id} is silenced until ${silence.until}`)
    })
  examples(command, 'kairos alert silence stalled/heat --for 2h', 'kairos alert silence member-down --reason upgrade')
}

function listText(
  { time, alerts, silences, to, browsers = [], watched, learning }: DocumentOf<typeof listAlerts>,
  width?: number,
  role?: string,
): string {
  const none = role === undefined ? 'No alerts.' : 'No alerts of this node.'
  const rows = alerts
    .filter(({ cause }) => cause === null)
    .map(({ id, sinceMs, state, isSilenced, text, action }) => {
      const effects = alerts.filter(({ cause }) => cause === id).map((effect) => effect.id)
      const what = effects.length === 0 ? text : `${text} (explains ${effects.join(', ')})`
      return [humanDuration((Date.parse(time) - sinceMs) / 1000), id, isSilenced ? 'silenced' : state, what, action]
    })
  const whole = table(['SINCE', 'ALERT', 'STATE', 'WHAT', 'DO'], rows)
  const fits = width === undefined || whole.split('\n').every((line) => line.length <= width)
  return [
    rows.length === 0 ? none : fits ? whole : rows.map((row) => paragraphOf(row, width)).join('\n'),
    ...silences.map(({ id, until, reason }) => printable(`${id} is silenced until ${until}. ${reason}`).trimEnd()),
    watchedText(watched, learning),
    role === 'relay' ? 'A relay sends no alerts.' : toText([...to, ...browsers], role),
  ].join('\n')
}

function watchedText(watched: number, learning: number): string {
  if (watched === 1) return `1 series is watched${learning === 0 ? '' : ', and it is still learning'}.`
  const verb = learning === 1 ? 'is' : 'are'
  return `${watched} series are watched${learning === 0 ? '' : `, and ${learning} of them ${verb} still learning`}.`
}

function paragraphOf([since, id, state, what, action]: string[], width: number): string {
  const lines = [what!, `Do: ${action}`].flatMap((text) => folded(printable(text), Math.max(20, width - 2)))
  return `${printable(id!)}, ${state} for ${since}\n${lines.map((line) => `  ${line}\n`).join('')}`
}

function toText(to: readonly string[], role?: string): string {
  const alerts = role === 'witness' ? 'The alerts of this witness' : 'Alerts'
  return `${alerts} ${to.length === 0 ? `are sent nowhere; see ${kairos('alert to --help')}` : `go to ${to.join(', ')}`}.`
}
