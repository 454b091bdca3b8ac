import type { Command } from 'commander'
import { CodedError } from '../../../protocols/shared/errors.ts'

/** The flag or argument under which a parameter of the API is typed; of several the one that was. */
type Spellings = Readonly<Record<string, string | readonly string[]>>
const SPELLINGS = new WeakMap<Command, Spellings>()

/** For parameters that are not typed by their own name: an error then names what a person typed. */
export function spelled(command: Command, spellings: Spellings): Command {
  SPELLINGS.set(command, { ...SPELLINGS.get(command), ...spellings })
  return command
}

export function isCalled(command: Command, word = ''): boolean {
  return command.name() === word || command.aliases().includes(word)
}

/** @param words - what was typed without flags; @returns the verb in it, the program itself where there is none */
export function verbIn(program: Command, words: readonly string[]): Command {
  const [word, ...rest] = words
  const inner = program.commands.find((command) => isCalled(command, word))
  return inner === undefined ? program : verbIn(inner, rest)
}

/** For example ``Run `kairos help pin add`.`` */
export function helpFor(verb: Command): string {
  return `Run \`${['kairos help', ...listWords(verb)].join(' ')}\`.`
}

/** Returns the words that call a verb, such as `pin` and `add`. */
export function listWords(verb: Command): string[] {
  return verb.parent === null ? [] : [...listWords(verb.parent), verb.name()]
}

/** During an upgrade, this program is installed while the node still runs an earlier release. */
const RESTART =
  'restart the node with this release; if it already runs this release, check the address and the arguments'

/** Rewrites the API's refusal of a route or a parameter, so that it names the verb or the flag that was typed. */
export function inTypedWords(error: unknown, command: Command): unknown {
  if (!(error instanceof CodedError)) return error
  const { kind, subject: path = '' } = error.details ?? {}
  if (kind === 'unknown-route')
    return new CodedError(error.code, 'this node does not know the command and needs an upgrade', { hint: RESTART })
  if (kind === 'unknown-parameter')
    return new CodedError(
      error.code,
      `this node does not know ${typedAs(path, command) ?? path} and needs an upgrade`,
      {
        hint: RESTART,
      },
    )
  if (kind !== 'invalid-parameter') return error
  const rest = error.message.slice(path.length)
  // In the sentence itself only names that are no words: `replicationMax`, not `name`.
  const sentence = rest.replace(/\b[a-z]+[A-Z]\w*\b/g, (word) => typedAs(word, command) ?? word)
  const message = `${typedAs(path, command) ?? path}${sentence}`
  return new CodedError(error.code, message, { hint: helpFor(command), cause: error.cause })
}

/** @param path - of a parameter, or of a part of it: `statuses.0`, `wait.copies` */
function typedAs(path: string, command: Command): string | undefined {
  const spellings = SPELLINGS.get(command) ?? {}
  const places = command.registeredArguments.map((argument) => `<${argument.name()}>`)
  const found = [path, ...path.split('.')].flatMap((name) => [
    givenOf(command, [spellings[name] ?? []].flat()),
    command.options.find((option) => option.attributeName() === name)?.long,
    places.find((place) => place === `<${name}>`),
  ])
  // Where a CID is asked for, the API takes a path below it too.
  return found.find((name) => name !== undefined) ?? (path === 'path' ? places[0] : undefined)
}

function givenOf(command: Command, flags: readonly string[]): string | undefined {
  const given = command.options.filter((option) => command.getOptionValue(option.attributeName()) !== undefined)
  return flags.find((flag) => given.some(({ long }) => long === flag)) ?? flags[0]
}
