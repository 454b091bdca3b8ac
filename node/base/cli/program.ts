import { Command, InvalidArgumentError, Option } from 'commander'
import { version } from '../host/version.ts'
import { HELP, shownVerbs } from './help.ts'
import type { GlobalFlags, Io, Streams } from './io.ts'
import { parseDuration, parseSize } from '../config/units.ts'

/** A verb's file exports this; it may load its own parts. */
export type Register = (program: Command, io: Io, startNode?: Start) => void | Promise<void>

/** Starts the node of the command's directory in this process. */
export type Start = () => Promise<Started>

export interface Started {
  stop(): Promise<void>
  /** Rejects if the node had to stop. */
  readonly stopped: Promise<void>
}

/**
 * The program without its verbs: global flags, help, and errors that are thrown, never printed.
 *
 * @param stdout - where help goes
 */
export function createProgram(stdout: Streams['stdout'] = process.stdout): Command {
  const program = new Command('kairos')
    .description('Run and manage a node of a Kairos mesh.')
    .addOption(switchOf('--json', 'print JSON (NDJSON for streams)', 'KAIROS_JSON'))
    .addOption(new Option('--api <url>', 'URL of the node’s API; by default read from --path').env('KAIROS_API'))
    .addOption(
      new Option('--token <token>', 'capability token; by default the owner’s from --path').env('KAIROS_TOKEN'),
    )
    .addOption(new Option('--path <dir>', 'the node’s directory; by default the XDG directories').env('KAIROS_PATH'))
    .addOption(
      new Option('--timeout <duration>', 'give up after this long (30s, 5m)')
        .env('KAIROS_TIMEOUT')
        .argParser(limitArgument),
    )
    .addOption(
      switchOf(
        '-q, --quiet',
        'print only data, without notes; a list that is cut still says so on stderr',
        'KAIROS_QUIET',
      ),
    )
    .addOption(switchOf('--no-progress', 'no progress bar', 'KAIROS_NO_PROGRESS'))
    .addOption(switchOf('--debug', 'show stack traces of errors', 'KAIROS_DEBUG'))
    .configureHelp(HELP)
    .configureOutput({
      writeOut: (text) => void stdout.write(text),
      writeErr: () => {},
      outputError: () => {},
      getOutHelpWidth: () => stdout.columns || 80,
    })
    .version(`kairos ${version().version}`, '--version', 'print the version')
    .helpCommand('help [verb...]', 'explain a verb, with examples')
    .exitOverride()
  // As Kubo and IPFS Cluster have it.
  const encoding = new Option('--enc <encoding>').choices(['json', 'text']).hideHelp()
  return program.addOption(encoding).on('option:enc', (given: string) => {
    if (program.getOptionValueSource('json') !== 'cli') program.setOptionValue('json', given === 'json' || undefined)
  })
}

/** commander takes a variable that is there for yes, also `KAIROS_JSON=false`. */
function switchOf(flags: string, description: string, variable: string): Option {
  const option = new Option(flags, description)
  return /^(0|false|no|off|)$/i.test(process.env[variable] ?? 'unset') ? option : option.env(variable)
}

export function globalFlags(program: Command): GlobalFlags {
  return program.opts<GlobalFlags>()
}

/** The verb of a group that runs when none is named. commander would take one that there is not for its argument. */
export function defaultVerb(group: Command, name: string): Command {
  return group
    .command(name, { isDefault: true })
    .allowExcessArguments()
    .hook('preAction', ({ args }) => {
      if (args.length === 0) return
      group.error(`error: ${complaint(group, name, args[0]!)}`)
    })
}

/** What is wrong with a word after a group, or after its default verb; on a second line what there is instead. */
function complaint(group: Command, verb: string, word: string): string {
  const name = group.parent!.args[0]
  const typed = `kairos ${name}`
  if (group.args[0] === verb) return `'${verb}' takes no arguments\nRun \`${typed} ${verb} --help\`.`
  const verbs = shownVerbs(group).map((command) => command.name())
  if (verbs.includes(word)) return `'${word}' comes right after '${name}'\nRun \`${typed} ${word} --help\`.`
  return `unknown command '${word}'\n\`${typed}\` has ${verbs.join(', ')}.`
}

/** commander's argument parser for durations, in seconds. A number alone is refused: 30 may be meant as days. */
export function durationArgument(text: string): number {
  const seconds = parseDuration(text)
  if (seconds !== undefined) return seconds
  if (Number(text) > 0)
    throw new InvalidArgumentError(`Give it with its unit: ${text}s, ${text}m, ${text}h or ${text}d.`)
  throw new InvalidArgumentError('Give a time such as 500ms, 30s, 5m, 2h or 7d.')
}

/** As `durationArgument`, for how long to wait at most: there a number alone is seconds, as everywhere. */
export function limitArgument(text: string): number {
  return durationArgument(/^\d+(\.\d+)?$/.test(text) ? `${text}s` : text)
}

/** commander's argument parser for bytes: `4096`, `64KiB`. */
export function sizeArgument(text: string): number {
  const bytes = parseSize(text)
  if (bytes === undefined) throw new InvalidArgumentError('Give bytes, or a size such as 64KiB or 10GB.')
  return bytes
}

/** commander's argument parser for whole numbers of at least `min`, and at most `max` where there is one. */
export function countArgument(min: number, max = Number.MAX_SAFE_INTEGER): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (/^\d+$/.test(text) && value >= min && value <= max) return value
    const range = max === Number.MAX_SAFE_INTEGER ? `${min} on` : `${min} to ${max}`
    throw new InvalidArgumentError(`Give a whole number from ${range}.`)
  }
}

/** commander's argument parser for a comma-separated list. A flag that is given again adds to the list. */
export function listArgument(text: string, before: readonly string[] = []): string[] {
  const parts = text.split(',').map((part) => part.trim())
  return [...before, ...parts.filter((part) => part !== '')]
}

/** commander's argument parser for a flag that may be repeated, and whose values may contain commas. */
export function repeatedArgument(text: string, before?: readonly string[]): string[] {
  // After the flag's `--no-` form, commander passes false.
  return [...(before || []), text]
}

/** commander's argument parser for KEY=VALUE; the flag may be given again. */
export function pairArgument(text: string, before: Record<string, string> = {}): Record<string, string> {
  const at = text.indexOf('=')
  if (at < 1) throw new InvalidArgumentError('Give KEY=VALUE.')
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) }
}

/** For verbs that print a table: what a terminal is too narrow for. */
export function longFlag(command: Command, io: Io, help = 'show full ids and all columns'): Command {
  return command.option('-l, --long', help).on('option:long', () => (io.isLong = true))
}

/** Adds the examples that `help` shows; they work as printed. */
export function examples(command: Command, ...lines: string[]): Command {
  return command.addHelpText('after', `\nExamples:\n${lines.map((line) => `  $ ${line}`).join('\n')}\n`)
}
