import { InvalidArgumentError, Option, type Command } from 'commander'
import type { PinOptions, PinWait } from '../schemas.ts'
import { spelled } from '../../../base/cli/typed-words.ts'
import {
  countArgument,
  durationArgument,
  limitArgument,
  listArgument,
  pairArgument,
} from '../../../base/cli/program.ts'

/** The values of the flags that say how content is pinned. */
export interface PinFlags {
  replication?: number
  rmin?: number
  rmax?: number
  allocations?: string[]
  for?: number | 'never'
  metadata?: Record<string, string>
  priority?: number
}

export interface WaitFlags {
  wait?: true
  waitLimit?: number
  waitTimeout?: number
}

export function replicationFlags(command: Command): Command {
  const both = '--replication'
  spelled(command, { replicationMin: ['--rmin', both], replicationMax: ['--rmax', both] })
    .option('--rmin <n>', 'minimum number of copies; -1 for every member', copiesArgument)
    .option('--rmax <n>', 'maximum number of copies; -1 for every member', copiesArgument)
  // IPFS Cluster has two names for each of these flags.
  for (const [name, bound] of [
    ['replication-min', 'rmin'],
    ['replication-max', 'rmax'],
  ] as const) {
    const option = new Option(`--${name} <n>`).hideHelp().argParser(copiesArgument)
    option.attributeName = () => bound
    command.addOption(option)
  }
  return command
}

export function expiryFlag(command: Command): Command {
  command.option(
    '--for <duration>',
    'your claim expires after this long (12h, 30d); without it, the claim is permanent',
    (text) => (text.trim().toLowerCase() === 'never' ? 'never' : Math.ceil(durationArgument(text))),
  )
  return spelled(command, { expiresInSeconds: '--for' })
}

export function pinFlags(command: Command): Command {
  return expiryFlag(replicationFlags(command.option('--replication <n>', 'set both --rmin and --rmax', copiesArgument)))
    .option('--allocations <peers>', 'preferred holders (comma-separated peer ids or names)', listArgument)
    .addOption(metadataOption('metadata stored with the pin; repeatable'))
    .option('--priority <n>', '0 to 9, higher is fetched first', priorityArgument)
}

export function waitFlags(command: Command): Command {
  const spellings = { waitCopies: '--wait-limit', waitTimeoutMs: '--wait-timeout' }
  return spelled(command, { ...spellings, 'wait.copies': '--wait-limit', 'wait.timeoutMs': '--wait-timeout' })
    .option('--wait', 'wait until the copies are pinned, showing progress')
    .addOption(
      new Option('--wait-limit <n>', 'wait for this many copies; by default for all that can be reached')
        .argParser(countArgument(1))
        .implies({ wait: true }),
    )
    .addOption(
      new Option('--wait-timeout <duration>', 'wait at most this long (30s, 5m), then exit with code 7')
        .argParser(limitArgument)
        .implies({ wait: true }),
    )
}

export function metadataOption(description: string): Option {
  return new Option('--metadata <key=value>', description).argParser(pairArgument)
}

export function optionsOf(flags: PinFlags): PinOptions {
  const { replication, rmin = replication, rmax = replication, allocations, metadata, priority } = flags
  return {
    ...(rmin === undefined ? {} : { replicationMin: rmin }),
    ...(rmax === undefined ? {} : { replicationMax: rmax }),
    ...(allocations === undefined ? {} : { allocations }),
    ...(flags.for === undefined ? {} : { expiresInSeconds: flags.for }),
    ...(metadata === undefined ? {} : { metadata }),
    ...(priority === undefined ? {} : { priority }),
  }
}

export function waitOf({ wait, waitLimit, waitTimeout }: WaitFlags): PinWait | undefined {
  if (wait === undefined) return undefined
  return {
    ...(waitLimit === undefined ? {} : { copies: waitLimit }),
    ...(waitTimeout === undefined ? {} : { timeoutMs: Math.ceil(waitTimeout * 1000) }),
  }
}

function copiesArgument(text: string): number {
  if (!/^(-1|[1-9]\d?)$/.test(text)) throw new InvalidArgumentError('Give 1 or more, or -1 for every member.')
  return Number(text)
}

function priorityArgument(text: string): number {
  if (!/^\d$/.test(text)) throw new InvalidArgumentError('Give a number from 0 to 9.')
  return Number(text)
}
