import { Help, type Command, type HelpConfiguration } from 'commander'
import { EXIT, EXIT_MEANINGS } from '../host/error-kinds.ts'

/** These topics come first. Features name the topics of their verbs, and may name others. */
const FIRST_TOPICS = ['Setup', 'Node', 'Diagnostics', 'Members', 'Content', 'Chain', 'Coherence', 'Journal', 'State']

const EXIT_CODES = Object.entries(EXIT).map(([name, code]) => ({
  code: String(code),
  meaning: EXIT_MEANINGS[name as keyof typeof EXIT],
}))

/** An alias is only the plural of a verb, so the help leaves it out. */
export const HELP: HelpConfiguration = {
  showGlobalOptions: true,
  formatHelp: fullHelp,
  subcommandTerm: (verb) => withoutAlias(verb, Help.prototype.subcommandTerm(verb)),
  commandUsage: (verb) => withoutAlias(verb, Help.prototype.commandUsage(verb)),
}

function withoutAlias(verb: Command, text: string): string {
  return text.replace(`${verb.name()}|${verb.alias()}`, verb.name())
}

/** The subcommands that are not hidden. */
export function shownVerbs(group: Command): Command[] {
  return new Help().visibleCommands(group).filter((verb) => group.commands.includes(verb))
}

/** commander's layout, with the global options moved behind the subcommands. */
function verbHelp(verb: Command, help: Help): string {
  const blocks = Help.prototype.formatHelp.call(help, verb, help).trimEnd().split('\n\n')
  const isLast = (block: string) => Number(block.startsWith('Global Options:'))
  return `${blocks.toSorted((a, b) => isLast(a) - isLast(b)).join('\n\n')}\n`
}

/** Formats the help of a verb, or that of the program with every verb, subcommand, option and exit code. */
export function fullHelp(command: Command, help: Help): string {
  if (command.parent !== null) return verbHelp(command, help)
  const item = (term: string, text: string) => help.formatItem(term, help.padWidth(command, help), text, help)
  const verbItems = (verb: Command, before = ''): string[] => [
    item(`${before}${verb.name()}`, help.subcommandDescription(verb)),
    ...shownVerbs(verb).flatMap((inner) => verbItems(inner, `${before}${verb.name()} `)),
  ]
  const options = help.visibleOptions(command).map((option) => item(option.flags, help.optionDescription(option)))
  return paragraphs([
    ...heading(command, help),
    ...byTopic(command).map(([topic, verbs]) => [`${topic}:`, ...verbs.flatMap((verb) => verbItems(verb))]),
    ['Options:', ...options],
    ['Exit codes:', ...EXIT_CODES.map(({ code, meaning }) => `  ${code.padEnd(4)}${meaning}`)],
  ])
}

export function heading(program: Command, help: Help): string[][] {
  return [[`Usage: ${help.commandUsage(program)}`], [program.description()]]
}

export function byTopic(program: Command): [string, Command[]][] {
  const groups = Map.groupBy(shownVerbs(program), (verb) => verb.helpGroup() || 'Other')
  const order = new Set([...FIRST_TOPICS, ...groups.keys()])
  return [...order].flatMap((topic) => (groups.has(topic) ? [[topic, groups.get(topic)!]] : []))
}

export function paragraphs(blocks: readonly string[][]): string {
  return `${blocks.map((lines) => lines.join('\n')).join('\n\n')}\n`
}
