// What the verbs `agent` and `collective` have in common.
import { randomUUID } from 'node:crypto'
import { Option, type Command } from 'commander'
import { CodedError, messageOf } from '../../../../../protocols/shared/errors.ts'
import { refuseDeepNesting } from '../../../../../protocols/shared/nesting.ts'
import type { Io } from '../../../../base/cli/io.ts'
import { durationArgument, listArgument, pairArgument, repeatedArgument } from '../../../../base/cli/program.ts'
import { readText } from '../../../../base/cli/read-text.ts'
import { printable } from '../../../../base/cli/text.ts'
import { spelled } from '../../../../base/cli/typed-words.ts'
import type { ProgramParams } from '../routes.ts'

const SETTING_OF = {
  allow: 'allow',
  on: 'on',
  keys: 'keys',
  topic: 'topics',
  every: 'everyMs',
  cron: 'cron',
  zone: 'zone',
  whenLocked: 'whenLocked',
  label: 'labels',
  near: 'near',
  arg: 'args',
  profile: 'profile',
} as const
type Flag = keyof typeof SETTING_OF
export type SettingFlags = Partial<Record<Flag, unknown>> & { without?: string[] }

const dashed = (flag: string): string => flag.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)

export const PROFILE_HELP = 'a JSON file with the thoughts, preferences and values for me.profile'

export async function readProfile(io: Io, file: string): Promise<object> {
  const text = await readText(io, file, MAX_ARGUMENT_BYTES)
  try {
    const profile = parseExactly(file, text.replace(/^\uFEFF/, ''))
    if (typeof profile !== 'object' || profile === null || Array.isArray(profile))
      throw new TypeError('it is not an object')
    return profile
  } catch (cause) {
    throw new CodedError('E_INVALID_INPUT', printable(`${file} is not a profile: ${messageOf(cause)}`), {
      hint: 'write JSON such as {"preferences": {"tone": "calm"}, "values": ["honesty"]}',
    })
  }
}

export function settingFlags(command: Command): Command {
  const spellings = Object.entries(SETTING_OF).map(([flag, setting]) => [setting, `--${dashed(flag)}`] as const)
  return spelled(command, Object.fromEntries(spellings))
    .option('--allow <right>', 'grant a skill, such as name.set:site-; may be repeated', repeatedArgument)
    .option('--on <events>', 'call `event` for these types of events', listArgument)
    .option('--keys <prefix>', 'call `key` when a key with this prefix changes; may be repeated', repeatedArgument)
    .option('--topic <subject>', 'call `topic` for these messages; may be repeated', repeatedArgument)
    .option('--every <duration>', 'call `tick` at this interval', (text) => Math.round(durationArgument(text) * 1000))
    .option('--cron <pattern>', 'call `cron` on this schedule, such as "30 2 * * *"')
    .option('--zone <zone>', 'the time zone of --cron; the default is UTC')
    .option(
      '--when-locked <signal>',
      'fire the triggers only while the chain reports this signal, or `clocks`, as locked',
    )
    .option('--label <key=value>', 'run only on members with this label; may be repeated', pairArgument)
    .option('--near <region>', 'prefer members whose label `region` is this')
    .option('--arg <key=value>', 'a value for me.args; may be repeated', pairArgument)
    .option('--profile <file>', PROFILE_HELP)
}

export function withoutFlag(command: Command): Command {
  return command.addOption(
    new Option('--without <flags...>', 'remove these settings').choices(Object.keys(SETTING_OF).map(dashed)),
  )
}

export async function settingsFrom(
  io: Io,
  { without, ...flags }: SettingFlags,
): Promise<Omit<ProgramParams, 'name' | 'script'>> {
  if (typeof flags.profile === 'string') flags.profile = await readProfile(io, flags.profile)
  const given = Object.entries(SETTING_OF).filter(([flag]) => flags[flag as Flag] !== undefined)
  const settings = Object.fromEntries(given.map(([flag, name]) => [name, flags[flag as Flag]]))
  const removed = Object.entries(SETTING_OF).filter(([flag]) => without?.includes(dashed(flag)))
  return { ...settings, ...(without && { without: removed.map(([, name]) => name) }) }
}

export async function pack(file: string) {
  const { packScript } = await import('../../sandbox/index.ts')
  return packScript(file)
}

/** The parameters of an update. */
export async function changesFrom(
  io: Io,
  name: string,
  file: string | undefined,
  flags: SettingFlags,
): Promise<ProgramParams> {
  const settings = await settingsFrom(io, flags)
  if (file === undefined && Object.keys(settings).length === 0)
    throw new CodedError('E_USAGE', 'no change was given', { hint: 'give a new script or a setting' })
  return { name, ...settings, ...(file !== undefined && { script: await pack(file) }) }
}

/** @throws {SyntaxError} if the text is not JSON @throws {CodedError} if a script would receive another number than it holds */
export function parseExactly(what: string, text: string): unknown {
  // Only the parser with a reviver recurses.
  refuseDeepNesting(JSON.parse(text))
  return JSON.parse(text, (_key, value: unknown, { source = '' }: { source?: string } = {}) => {
    if (typeof value !== 'number') return value
    if (
      Number.isFinite(value) &&
      (!/^-?\d{16,}$/.test(source) || source === value.toLocaleString('en', { useGrouping: false }))
    )
      return value
    throw new CodedError(
      'E_INVALID_INPUT',
      `${what} contains the number ${source.slice(0, 60)}, which JavaScript cannot hold`,
      {
        hint: 'put it in double quotes to send it as text',
      },
    )
  })
}

export function parseJson(what: string, text: string): unknown {
  try {
    return parseExactly(what, text)
  } catch (error) {
    if (error instanceof CodedError) throw error
    throw new CodedError('E_INVALID_INPUT', `${what} is not JSON: ${printable(text.slice(0, 60))}`, {
      hint: `a text needs double quotes inside the shell’s quotes: '"text"'`,
    })
  }
}

/** Formatted JSON may be much longer than the message that it becomes. */
const MAX_ARGUMENT_BYTES = 1_048_576

/** Adds a verb that sends a message to `whom`. */
export function messageVerb(parent: Command, name: string, whom: string, description: string): Command {
  return parent
    .command(name)
    .description(description)
    .argument('<name>', whom)
    .argument('<method>', 'a method of its script')
    .argument('[json]', 'the argument; - reads it from stdin')
    .option('--id <id>', 'a message with the same id counts once within five minutes')
}

/** Every message of the command line has an id, so that the node can repeat it when the agent moves. */
export async function messageFrom(io: Io, method: string, json: string | undefined, id: string = randomUUID()) {
  const text = json === '-' ? await readText(io, json, MAX_ARGUMENT_BYTES) : json
  return { method, id, ...(text !== undefined && { arg: parseJson('the argument', text) }) }
}

/** The node must answer before `--timeout` ends the command. */
export function waitOf({ flags: { timeout } }: Io): { timeoutMs?: number } {
  if (timeout === undefined) return {}
  return { timeoutMs: Math.min(600_000, Math.ceil(Math.max(timeout * 500, timeout * 1000 - 750))) }
}

export const shown = (value: unknown): string => printable(JSON.stringify(value) ?? 'null')
