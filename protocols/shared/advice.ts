// Advice is data. A sentence that names a command is made from the action, so that people and programs read the same.

/**
 * Where a command is typed.
 * - `here`: on the node that gave the advice.
 * - `nodes`: on each node in `names`, or without names on those that the sentence means.
 * - `fellow`: on one other full node of this cell.
 * - `members`: on every other node of this cell.
 * - `cells`: on a full node of each cell in `names`, or of any operator if there are no names.
 * - `validators`: on every other validator.
 * - `copy`: on the machine that is a copy of a node.
 */
export const PLACES = ['here', 'nodes', 'fellow', 'members', 'cells', 'validators', 'copy'] as const

/**
 * What only a person can know, and must hold before the action is taken.
 * - `lost`, `stolen`: the nodes or cells that the arguments name are gone for good, or in the wrong hands.
 * - `damaged`: the only other voter cannot start, because its stores are damaged.
 * - `genuine`: the other node belongs to the mesh.
 * - `replaced`: the cell has gone on with other machines.
 * - `last`: no other member has the state of the cell.
 * - `content-lost`: no machine has the content any more.
 * - `right-time`: the clock of this machine is right.
 * - `chosen`: the person prefers this to the other actions. The first one is the usual choice.
 */
export const PREMISES = [
  'lost',
  'stolen',
  'damaged',
  'genuine',
  'replaced',
  'last',
  'content-lost',
  'right-time',
  'chosen',
] as const

export interface Command {
  verb: string
  /** A word in capitals stands for a value that the person supplies, or that `from` prints. */
  args: string[]
  on: (typeof PLACES)[number]
  names?: string[]
}

export interface Action extends Command {
  if?: (typeof PREMISES)[number]
  from?: Command
  /** The node must be stopped first or restarted afterwards, or the command needs a directory without a node. */
  needs?: 'stop' | 'restart' | 'empty-directory'
  /** The sentence only names the command, which may lack its arguments, so a program must not run it. */
  isMention?: true
}

export interface Advice {
  text: string
  actions: Action[]
}

export type ActionTerms = Partial<Omit<Action, 'verb' | 'args'>>

export function command(verb: string, args: readonly string[] = [], terms: ActionTerms = {}): Action {
  return { verb, args: [...args], on: 'here', ...terms }
}

/** The terms of a command that is typed on these nodes. */
export function onNodes(...names: string[]): Pick<Command, 'on' | 'names'> {
  return { on: 'nodes', names }
}

/** What stands on both sides of a command in a sentence. */
type Quote = '`' | '"' | ''

/** Names a command for the node that gives the advice. The command line adds that node's `--path` to it. */
export function kairos(line: string, quote: Quote = '`'): string {
  return `${quote}kairos ${line}${quote}`
}

/** Names a command for another machine. Only `suggest` keeps the place, so a plain template must not hold this. */
export function elsewhere(verb: string, args: readonly string[] = [], terms: ActionTerms = {}): Action {
  return command(verb, args, { on: 'nodes', ...terms, isMention: true })
}

export function formatCommand({ verb, args }: Command, quote: Quote = '`'): string {
  const words = args.map((word) => (/^[\w@%+=:,./…-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
  return kairos([verb, ...words].join(' '), quote)
}

/** For a sentence that puts other quotes than backticks around its commands. */
export function quoted(action: Action, quote: Quote): Advice {
  return phrase(formatCommand(action, quote), action)
}

/** The tag of a template in which each action becomes its command. Other advice brings its actions along. */
export function suggest(texts: TemplateStringsArray, ...values: (string | number | Action | Advice)[]): Advice {
  const parts = values.map((value): Advice => {
    if (typeof value !== 'object') return toAdvice(String(value))
    return 'verb' in value ? { text: formatCommand(value), actions: [value] } : value
  })
  return {
    text: texts.map((text, at) => text + (parts[at]?.text ?? '')).join(''),
    actions: actionsOf(parts),
  }
}

/** Mentions come last, because programs take the first action for the usual choice. */
function actionsOf(parts: readonly Advice[]): Action[] {
  const all = parts.flatMap(({ actions }) => actions)
  return [...all.filter(({ isMention }) => !isMention), ...all.filter(({ isMention }) => isMention)]
}

/** The protocols between peers carry only a sentence. Its commands are for the place from which it has come. */
export function fromElsewhere(text: string, place: Pick<Command, 'on' | 'names'>): Advice {
  const lines = text.matchAll(/(?<=([`"]))kairos ([a-z-]+(?: [a-z][a-z-]*)?)((?: [^ `"]+)*)\1/g)
  return phrase(text, ...lines.map(([, , verb, args]) => elsewhere(verb!, args!.split(' ').slice(1), place)))
}

/** Words such as "start it" that stand for an action without spelling out its command. */
export function phrase(text: string, ...actions: Action[]): Advice {
  return { text, actions }
}

export function toAdvice(advice: string | Advice): Advice {
  return typeof advice === 'string' ? phrase(advice) : advice
}

export function joinAdvice(all: readonly (string | Advice)[], separator = ' '): Advice {
  const parts = all.map(toAdvice)
  return { text: parts.map(({ text }) => text).join(separator), actions: actionsOf(parts) }
}

interface Hinting {
  hint?: string | undefined
  actions?: Action[] | undefined
}

/** @returns the hint of an error or its document, with its actions */
export function hintOf({ hint, actions = [] }: Hinting): Advice | undefined {
  return hint === undefined ? undefined : { text: hint, actions }
}

export function adviceOf(error: Hinting, fallback: string | Advice): Advice {
  return hintOf(error) ?? toAdvice(fallback)
}

/** The diagnosis is the one home of what to do after an accident, so other code only points to it. */
export const RECOVER = command('recover')
/** An error names this, and leaves the steps to the plan, which knows the rest of the cell. */
export const ASK_RECOVER = suggest`${RECOVER}, which says what may be lost and asks first`
export const FROM_BACKUP = command('recover', ['--backup', 'FILE'], { if: 'last' })
export const RESTORE = command('restore', ['FILE'], { if: 'chosen', needs: 'stop' })
export const RESTORE_KEY = command('restore', ['FILE', '--key-only'], { if: 'chosen' })
export const RESTART = command('run', [], { needs: 'stop' })
const INVITE = command('invite', [], { on: 'fellow' })
export const JOIN_AGAIN = command('join', ['TICKET'], { from: INVITE, needs: 'stop' })
export const JOIN_ANEW = command('join', ['TICKET'], { from: INVITE, needs: 'empty-directory' })

/** A setting takes effect at the next start. */
export function configure(key: string, value: string): Advice {
  return suggest`run ${command('config set', [key, value], { needs: 'restart' })} and restart the node`
}

/** Dials the node in that place. */
export function connectTo(place: Pick<Command, 'on' | 'names'>): Action {
  return command('peer connect', ['ADDRESS'], { from: command('id', [], place) })
}

export const FOLLOW_CHAIN = command('chain follow', ['CHECKPOINT'], {
  from: command('chain status', [], { on: 'cells' }),
})
