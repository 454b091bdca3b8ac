import type { Command } from 'commander'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { createClient } from '../../../base/cli/client.ts'
import type { Io } from '../../../base/cli/io.ts'
import { countArgument, examples } from '../../../base/cli/program.ts'
import { printable } from '../../../base/cli/text.ts'
import { EXIT } from '../../../base/host/error-kinds.ts'
import { explainUnknown } from '../../phase/index.ts'
import { spanText, tenths, withPoint } from '../../../base/cli/span-text.ts'
import { watchSignal, type SignalComparison, type WatchRow } from '../routes.ts'
import { formatDisturbance } from '../text.ts'
import { rhythmText } from '../../../base/cli/rhythm-text.ts'
import { CommandRunner } from './exec.ts'

interface WatchFlags {
  beats?: true
  onlyLocked?: true
  disturbances?: true
  exec?: string
  count?: number
}

export function registerWatch(signal: Command, io: Io): void {
  const command = signal
    .command('watch')
    .description('print the state of a signal’s lock, and each change when it happens')
    .argument('<name>', 'the signal')
    .option('--beats', 'also print each beat')
    .option('--only-locked', 'with --beats: leave out the beats while there is no lock')
    .option('--disturbances', 'also print at once when this node’s sensor sees a dip, a jump or a change of frequency')
    .option('--exec <command>', 'run this shell command for each line; it finds the values in SIGNAL_* variables')
    .option('-n, --count <n>', 'stop after this many lines', countArgument(1))
    .action((name: string, flags: WatchFlags) => watch(io, name, flags))
  examples(command, 'kairos signal watch mains', `kairos signal watch pulse --beats --exec 'echo "$SIGNAL_STATE"'`)
}

async function watch(io: Io, name: string, { exec, count = Infinity, ...wanted }: WatchFlags): Promise<void> {
  if (exec?.trim() === '') throw new CodedError('E_USAGE', '--exec needs a command')
  if (wanted.onlyLocked && !wanted.beats) throw new CodedError('E_USAGE', '--only-locked needs --beats')
  const runner = exec === undefined ? undefined : new CommandRunner(io, exec)
  let seen = 0
  try {
    for await (const row of createClient(io).rows(watchSignal, { name, ...wanted })) {
      runner?.add(row)
      await io.row(row, () => (io.flags.quiet && runner !== undefined ? '' : rowText(row)))
      if (++seen >= count) return
    }
    throw new CodedError('E_STOPPING', 'the node ended the watch')
  } finally {
    await runner?.idle()
    if (runner !== undefined && runner.failures > 0) io.exitCode = EXIT.error
  }
}

function rowText({
  type,
  signal,
  time,
  locked,
  lag,
  frequencyHz,
  frequencyUnknown,
  disturbance,
  skipped,
}: WatchRow): string {
  const what = {
    state: locked ? 'is locked' : 'is not locked',
    lock: locked ? 'is locked' : 'lost its lock',
    disturbance: disturbance && `is disturbed: ${formatDisturbance(disturbance)}`,
  }
  const parts = [
    `${new Date(Math.round(time)).toISOString()} ${signal} ${type === 'beat' ? 'beat' : what[type]}`,
    ...(type === 'beat' || frequencyHz === null ? [] : [`at ${rhythmText(frequencyHz)}`]),
    ...(type === 'beat' || lag === null ? [] : [`${tenths(lag.degrees, withPoint)}° (${spanText(lag.ms)}) behind`]),
    ...(type === 'beat' || frequencyUnknown === undefined
      ? []
      : [`its frequency is ${explainUnknown(frequencyUnknown)}`]),
    ...(skipped === undefined ? [] : [`after ${skipped} changes that came too quickly`]),
  ]
  return printable(parts.join(', '))
}

/** The lines of `kairos signal NAME` about oscillators and publishing. */
export function actingText({ oscillators, publish }: SignalComparison): string {
  const lines: string[] = []
  if (oscillators !== undefined) {
    const pace = oscillators.followsSensors ? 'follow the sensors' : 'keep their own pace'
    lines.push(`oscillators: ${oscillators.locked ? 'locked' : 'not locked'}; they ${pace}`)
  }
  if (publish !== undefined) lines.push(`publishes to: ${publish.url}${publish.problem ? `; ${publish.problem}` : ''}`)
  return lines.map((line) => `${printable(line)}\n`).join('')
}
