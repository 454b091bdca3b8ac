import type { Command, Help } from 'commander'
import { kairos } from '../../../protocols/shared/advice.ts'
import { byTopic, fullHelp, heading, paragraphs } from '../../base/cli/help.ts'

/** The overview explains the verbs of the four uses and of looking after a node. It only names the others. */
const MAIN_VERBS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Run a node': {
    'up, stop': 'start the node and keep it running, or stop it',
    'status, ui': 'show how the nodes are doing, here or in a browser',
  },
  'Join a mesh': {
    'invite, leave': `print a ticket for ${kairos('up TICKET')}, or leave the mesh`,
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
  // A program that was built without a feature lacks its verbs.
  const exists = ([term]: [string, string]): boolean =>
    program.commands.some((verb) => term.split(', ')[0] === verb.name())
  return paragraphs([
    ...heading(program, help),
    Object.entries(MAIN_VERBS).flatMap(([use, rows]) => [`${use}:`, ...Object.entries(rows).filter(exists).map(row)]),
    ['More commands:', ...others],
    [
      `${kairos('help', '')} COMMAND   explains one command, with examples`,
      `${kairos('help', '')} --all     describes all commands, options and exit codes`,
    ],
  ])
}
