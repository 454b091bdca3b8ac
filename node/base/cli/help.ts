import { Help, type Command, type HelpConfiguration } from 'commander'
import { EXIT, EXIT_MEANINGS } from '../host/error-kinds.ts'

/** These topics come first. Features name the topics of their verbs, and may name others. */
const FIRST_TOPICS = ['Setup', 'Node', 'Diagnostics', 'Members', 'Content', 'Chain', 'Coherence', 'Journal', 'State']

/** The overview explains the verbs of the four uses and of looking after a node. It only names the others. */
const MAIN_VERBS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Run a node': {
    'up, stop': 'start the node and keep it running, or stop it',
    'status, ui': 'show how the nodes are doing, here or in a browser',
  },
  'Join a mesh': {
    'invite, leave': 'print a ticket for `kairos up TICKET`, or leave the mesh',
    'member, peer': 'list and manage the members, or the connections to them',
  },
  'Pin content': {
    'add, pin': 'store files, and keep copies of them in the cell',
    'get, cat, ls': 'write stored content to disk, print it, or list it',
    'name, share': 'give content a name, or let other owners read it',
  },
  'Query peers': {
    query: 'ask this node, another one or all of them a question',
    coherence: 'show T_sync of this node, and T_global of the mesh',
  },
  'Look after a node': {
    'doctor, log': 'find problems and their remedies, or read the log',
    'config, update': 'change a setting, or install a new release',
    'backup, restore': 'save the node in a file, or rebuild it from that file',
    recover: 'find out what helps after an accident, and do it',
  },
}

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
function fullHelp(command: Command, help: Help): string {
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

/** Replaces the help of the program, but not that of its verbs, with an overview that is 80 columns wide. */
export function useOverview(program: Command): void {
  const formatHelp = (command: Command, help: Help) => (command === program ? overview : fullHelp)(command, help)
  program.configureHelp({ ...program.configureHelp(), formatHelp })
}

function overview(program: Command, help: Help): string {
  const main = Object.values(MAIN_VERBS).flatMap((rows) => Object.keys(rows))
  const explained = new Set(main.flatMap((term) => term.split(', ')))
  const width = Math.max(...main.map((term) => term.length))
  const row = ([term, text]: [string, string]): string => help.formatItem(term, width, text, help)
  const others = byTopic(program).flatMap(([topic, verbs]) => {
    const names = verbs.map((verb) => verb.name()).filter((name) => !explained.has(name))
    return names.length === 0 ? [] : [row([topic, names.join(', ')])]
  })
  return paragraphs([
    ...heading(program, help),
    Object.entries(MAIN_VERBS).flatMap(([use, rows]) => [`${use}:`, ...Object.entries(rows).map(row)]),
    ['More commands:', ...others],
    [
      'kairos help COMMAND   explains one command, with examples',
      'kairos help --all     describes all commands, options and exit codes',
    ],
  ])
}

function heading(program: Command, help: Help): string[][] {
  return [[`Usage: ${help.commandUsage(program)}`], [program.description()]]
}

function byTopic(program: Command): [string, Command[]][] {
  const groups = Map.groupBy(shownVerbs(program), (verb) => verb.helpGroup() || 'Other')
  const order = new Set([...FIRST_TOPICS, ...groups.keys()])
  return [...order].flatMap((topic) => (groups.has(topic) ? [[topic, groups.get(topic)!]] : []))
}

function paragraphs(blocks: readonly string[][]): string {
  return `${blocks.map((lines) => lines.join('\n')).join('\n\n')}\n`
}
