import { InvalidArgumentError } from 'commander'
import { createClient } from '../../../base/cli/client.ts'
import { durationArgument, examples, type Register } from '../../../base/cli/program.ts'
import { routeVerb } from '../../../base/cli/route-verb.ts'
import { humanDuration, printable } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { injectFault, MAX_FAULT_SECONDS, stopFault, type ChaosRow, type FaultKind } from './routes.ts'

const FAULTS: Record<FaultKind, { description: string; by?: string }> = {
  delay: { description: 'delay everything that this node sends to peers', by: 'the delay, up to 5s; 200ms by default' },
  isolate: { description: 'cut this node off from all peers' },
  'slow-disk': { description: 'slow down this node’s writes', by: 'the delay of a write, up to 5s; 600ms by default' },
  skew: { description: 'make this node misread its machine’s clock', by: 'from -50s to 50s; 5s by default' },
  mute: { description: 'make this node’s signal seem stalled' },
}

export const register: Register = (program, io) => {
  const chaos = program.command('chaos').description('rehearse a fault; it needs chaos.enabled')
  examples(chaos, 'kairos chaos isolate --for 60s', 'kairos chaos delay --by 300ms --for 2m')
  for (const kind of Object.keys(FAULTS) as FaultKind[]) {
    const { description, by } = FAULTS[kind]
    const command = chaos
      .command(kind)
      .description(description)
      .option('--for <duration>', 'how long the fault lasts, up to 10m; 60s by default', faultSeconds)
      .option('--allow-pause', 'accept a pause if the mesh is too small to avoid one')
      .action(async (flags: { for?: number; by?: number; allowPause?: true }) => {
        const params = { kind, forSeconds: flags.for, byMs: flags.by, allowPause: flags.allowPause }
        for await (const row of createClient(io).rows(injectFault, params)) {
          if (row.state === 'report' && row.recoverySeconds === null) io.exitCode = EXIT.unhealthy
          await io.row(row, () => rowText(row))
        }
      })
    if (by !== undefined) command.option('--by <duration>', by, signedMs)
    examples(command, `kairos chaos ${kind} --for 30s`)
  }
  routeVerb(chaos, io, stopFault, {
    examples: ['kairos chaos stop'],
    text: ({ fault }) => (fault === null ? 'no fault is under way' : printable(`ended: ${fault}`)),
  })
}

function faultSeconds(text: string): number {
  const seconds = durationArgument(text)
  if (seconds > MAX_FAULT_SECONDS) throw new InvalidArgumentError('A fault lasts at most 10m.')
  return seconds
}

function signedMs(text: string): number {
  const ms = Math.round(1000 * durationArgument(text.replace(/^-/, '')))
  if (ms > 50_000) throw new InvalidArgumentError('Give at most 50s for a skew, and 5s for a delay.')
  return text.startsWith('-') ? -ms : ms
}

function rowText(row: ChaosRow): string {
  const lines = (...all: string[]): string => all.map((line) => `${printable(line)}\n`).join('')
  switch (row.state) {
    case 'begun':
      return lines(`begun: ${row.fault} until ${row.until}`, ...row.notes.map((note) => `note: ${note}`))
    case 'lasting':
      return lines(`${humanDuration(row.secondsLeft)} left`)
    case 'ended':
      return lines(`ended after ${humanDuration(row.seconds)}`)
    case 'report': {
      const { recoverySeconds: seconds, alerts } = row
      const recovery = seconds === null ? 'not recovered within a minute' : `recovered in ${humanDuration(seconds)}`
      return lines(recovery, ...(alerts.length === 0 ? ['no alert fired'] : alerts.map((alert) => `alert: ${alert}`)))
    }
  }
}
