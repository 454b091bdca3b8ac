import { InvalidArgumentError, type Command } from 'commander'
import type { Policy } from '../../../consensus/chain/types.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { listMotions, removeSignalSite, showValidators, voteOnMotion, moveMotion, withdrawMotion } from './routes.ts'
import { createClient } from '../../base/cli/client.ts'
import type { Io } from '../../base/cli/io.ts'
import { examples, countArgument, durationArgument, type Register } from '../../base/cli/program.ts'
import { routeVerb } from '../../base/cli/route-verb.ts'
import { spelled } from '../../base/cli/typed-words.ts'
import { printable } from '../../base/cli/text.ts'
import { failedText, motionsText, motionText } from './motions/text.ts'
import { validatorsText, ONE_Q30 } from './text.ts'
import type { ChangeDocument } from './types.ts'
import { parseDuration } from '../../base/config/units.ts'

export const register: Register = (program, io) => {
  const validators = program
    .command('validator')
    .description('show the validators and the policy of the chain, and vote on changes')
  examples(validators, 'kairos validators')
  routeVerb(validators, io, showValidators, {
    name: 'ls',
    isDefault: true,
    description: 'list the operators with their weights and nodes, and the policy',
    examples: ['kairos validator ls', 'kairos validator ls --json'],
    isTable: true,
    text: validatorsText,
  })
  routeVerb(validators, io, listMotions, {
    examples: ['kairos validator motions'],
    isTable: true,
    text: ({ motions, failed = [] }, width) => motionsText(motions, width) + failed.map(failedText).join(''),
  })
  routeVerb(validators, io, removeSignalSite, {
    examples: ['kairos validator remove-site south'],
    text: ({ name }) => `${printable(name)} is no longer a signal site; the chain follows within a few epochs\n`,
  })
  registerMove(validators, io)
  registerVote(validators, io)
  routeVerb(validators, io, withdrawMotion, {
    description: 'take back an open motion that this operator has made',
    examples: ['kairos validator withdraw 7f3a'],
    text: motionText,
  })
}

function registerVote(validators: Command, io: Io): void {
  const command = validators
    .command('vote')
    .argument('<motion>', 'the motion’s id, or a prefix of it', motionArgument)
    .description('vote for a motion; any full node can cast its operator’s vote')
    .option('--no', 'vote against the motion')
    .action(async (motion: string, flags: { no?: true }) => {
      const document = await createClient(io).ask(voteOnMotion, {
        motion,
        yes: flags.no !== true,
      })
      await io.document(document, () => motionText(document))
    })
  examples(command, 'kairos validator vote 7f3a', 'kairos validator vote 7f3a --no')
}

function motionArgument(text: string): string {
  if (/^[0-9a-f]{1,64}$/.test(text)) return text
  throw new InvalidArgumentError(`Give hexadecimal digits, as ${kairos('validator motions')} shows them.`)
}

const PEER = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'

export interface When {
  effectiveAt?: number
  /** In seconds. */
  for?: number
}

interface OperatorFlags extends When {
  name?: string
  cell: string
  weight: number
  member?: string[]
}

/** Registers the verbs for motions. A motion passes with more than two thirds of the voting power. */
function registerMove(validators: Command, io: Io): void {
  const move = validators
    .command('move')
    .description('propose a change to the operators or the policy, or a resolution, and vote for it')
  examples(move, 'kairos validator move remove-operator delta')
  registerOperator(move, io)
  registerRemove(move, io)
  registerGeneration(move, io)
  registerMembers(move, io)
  registerPolicy(move, io)
}

function registerOperator(move: Command, io: Io): void {
  const command = whenFlags(
    move
      .command('operator')
      .description('add an operator with its first nodes, or change the weight or name of an existing one')
      .option('--name <name>', 'the operator’s display name; by default its present name, or else that of its cell')
      .requiredOption('--cell <cell>', 'its cell')
      .requiredOption(
        '--weight <n>',
        '0 gives no vote; with four or more operators that vote, each must have less than a third of the total',
        countArgument(0, 2 ** 33 - 1),
      )
      .option('--member <peers...>', 'peer ids of its first full nodes, or names where they are known'),
  ).action(({ name, cell, weight, member = [], ...when }: OperatorFlags) =>
    sendMotion(io, { type: 'operator-set', name, cell, weight, members: member }, when),
  )
  examples(
    command,
    'kairos validator move operator --cell friend --weight 1',
    `kairos validator move operator --name Delta --cell delta --weight 3 --member ${PEER}`,
  )
}

function registerRemove(move: Command, io: Io): void {
  const command = whenFlags(
    move.command('remove-operator <cell>').description('remove an operator, with its vote and its weight'),
  ).action((cell: string, when: When) => sendMotion(io, { type: 'operator-remove', cell }, when))
  examples(command, 'kairos validator move remove-operator delta --effective-at 90000')
}

function registerGeneration(move: Command, io: Io): void {
  const command = whenFlags(
    move
      .command('generation')
      .argument('<cell>', 'the cell that was recovered or restored')
      .argument('<number>', `its new generation, as ${kairos('chain status')} on that cell shows it`, countArgument(1))
      .description(
        'accept the new generation of a cell, so that its attestations count and those of the old one do not',
      )
      .requiredOption('--member <peers...>', 'peer ids of its full nodes, or names where they are known'),
  ).action((cell: string, generation: number, { member, ...when }: When & { member: string[] }) =>
    sendMotion(io, { type: 'cell-generation', cell, generation, members: member }, when),
  )
  examples(command, `kairos validator move generation delta 1 --member ${PEER}`)
}

function registerMembers(move: Command, io: Io): void {
  const command = whenFlags(
    move
      .command('members')
      .argument('<cell>', 'a cell that has removed members whose signatures the chain still needs')
      .description('replace the members that the chain lists for a cell, so that its attestations count again')
      .requiredOption(
        '--member <peers...>',
        `its remaining full nodes, as ${kairos('doctor')} on that cell shows them`,
      ),
  ).action((cell: string, { member, ...when }: When & { member: string[] }) =>
    sendMotion(io, { type: 'cell-members', cell, members: member }, when),
  )
  examples(command, `kairos validator move members delta --member ${PEER}`)
}

function registerPolicy(move: Command, io: Io): void {
  const command = whenFlags(
    move
      .command('policy <key=value...>')
      .description(`change the policy: ${Object.keys(POLICY).join(', ')}; times are written like 500ms, 2s or 21d`),
  ).action((given: string[], when: When) => {
    const parts = given.map(policyArgument)
    const policy = Object.assign({}, ...parts) as Partial<Policy>
    if (parts.flatMap(Object.keys).length > Object.keys(policy).length)
      throw new InvalidArgumentError('Give each key of the policy only once.')
    return sendMotion(io, { type: 'policy-set', policy }, when)
  })
  examples(
    command,
    'kairos validator move policy epochMs=500ms idleEpochMs=5s',
    'kairos validator move policy doubleVote=note',
    'kairos validator move policy rhythm=50Hz',
    'kairos validator move policy reference=auto frequencyBandPpm=0.4%',
  )
}

export function whenFlags(command: Command): Command {
  spelled(command, { expiresInSeconds: '--for' })
  return command
    .option(
      '--effective-at <height>',
      'the epoch at which the change takes effect; by default the earliest possible',
      countArgument(1),
    )
    .option('--for <duration>', 'the motion expires after this long; two weeks by default', durationArgument)
}

export async function sendMotion(io: Io, change: ChangeDocument, { effectiveAt, for: seconds }: When): Promise<void> {
  const expiresInSeconds = seconds && Math.ceil(seconds)
  const document = await createClient(io).ask(moveMotion, { change, effectiveAt, expiresInSeconds })
  await io.document(document, () => motionText(document))
}

const POLICY: Readonly<Record<keyof Policy, (text: string) => number | string | true | null | undefined>> = {
  epochMs: milliseconds,
  idleEpochMs: milliseconds,
  trustingMs: milliseconds,
  collapseThreshold: (text) => (Number(text) > 0 && Number(text) < 1 ? Math.round(Number(text) * ONE_Q30) : undefined),
  maxValidators: (text) => (/^\d+$/.test(text) ? Number(text) : undefined),
  doubleVote: (text) => (text === 'remove' || text === 'note' ? text : undefined),
  arithmetic: (text) => (text === 'sites' ? text : undefined),
  rhythm: (text) => (text === 'auto' ? null : omegaOf(text)),
  summaries: (text) => (text === 'on' || text === 'true' ? true : undefined),
  events: (text) => (text === 'on' || text === 'true' ? true : undefined),
  clocks: (text) => (text === 'on' || text === 'true' ? true : undefined),
  version: (text) => (text === '9' ? 9 : undefined),
  reference: (text) => (['oscillator', 'mesh', 'auto'].includes(text) ? text : undefined),
  frequencyBandPpm(text) {
    const ppm = text.endsWith('%') ? Math.round(Number(text.slice(0, -1)) * 1e4) : Number(text)
    return Number.isInteger(ppm) && ppm >= 1 && ppm <= 1e6 ? ppm : undefined
  },
}

const FORMS: Partial<Record<string, string>> = {
  arithmetic: ' The only value is sites: a mesh cannot switch back.',
  rhythm: ' Give a frequency (50Hz), a period (2s, 1d), ω (2rad/s) or auto.',
  summaries: ' The only value is on: a mesh cannot switch back.',
  events: ' The only value is on: a mesh cannot switch back.',
  clocks: ' The only value is on: a mesh cannot switch back.',
  version: ' The only value is 9: a mesh cannot switch back.',
  reference: ' Give auto, mesh or oscillator.',
  frequencyBandPpm: ' Give a share of the rhythm, in percent (0.1%) or in millionths (1000).',
}

/** A number alone is refused, because it could be a frequency, a period or ω. */
function omegaOf(text: string): number | undefined {
  const [, number, unit] = /^(.+?)\s*(hz|rad\/s)$/.exec(text.toLowerCase()) ?? []
  const periodS = /[a-z]$/.test(text) ? parseDuration(text) : undefined
  const omega = unit === undefined ? (2 * Math.PI) / (periodS ?? 0) : Number(number) * (unit === 'hz' ? 2 * Math.PI : 1)
  return omega > 0 && Number.isFinite(omega) ? omega : undefined
}

/** A number alone is milliseconds, as the key's name says. */
function milliseconds(text: string): number | undefined {
  const seconds = parseDuration(/^\d+$/.test(text) ? `${text}ms` : text)
  return seconds === undefined ? undefined : Math.round(seconds * 1000)
}

function policyArgument(text: string): Partial<Policy> {
  const [, key = '', value = ''] = /^(\w+)=(.+)$/.exec(text) ?? []
  if (!Object.hasOwn(POLICY, key))
    throw new InvalidArgumentError(`Give KEY=VALUE; keys: ${Object.keys(POLICY).join(', ')}.`)
  const parsed = POLICY[key as keyof typeof POLICY](value)
  if (parsed === undefined)
    throw new InvalidArgumentError(`${value} is not a valid value of ${key}.${FORMS[key] ?? ''}`)
  return { [key]: parsed }
}
