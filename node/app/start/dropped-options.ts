// No option is dropped in silence. Released scripts may rely on the last value, so it counts, with a warning.
import { isDeepStrictEqual } from 'node:util'
import type { Command, Option } from 'commander'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isObject } from '../../../protocols/shared/is-object.ts'
import type { Io } from '../../base/cli/io.ts'
import { printable } from '../../base/cli/text.ts'
import { listWords } from '../../base/cli/typed-words.ts'

/** A repeat is refused if one of these matches the verb and the option, as in `signal erase --where`. */
const REFUSED = [
  // These delete something.
  /\b(rm|remove-\w+|erase|forget|prune|empty|gc|compact|revoke|unlink|unshare|unpublish|unbind|txn|leave|settle|observe|relearn|reset) -/,
  /^((chain )?recover|restore|pin update|cell (recover|rejoin)|member replace|journal renew|(agent|collective) stop) -/,
  /^(folder (keep|only) -|signal set --keep$|host allow --retain$)/,
  // No release has let the last value of these count.
  /^up -/,
  / --(when-locked|ignore-rules-path)$|^practice gather -/,
  /^signal (events|feed) -|^signal \w+ --(pmu|pmu-id|station|channel)$|^memory (keep|show|recover) -/,
]
/** These select nothing to delete, and wrapper scripts repeat them. */
const HARMLESS = ['--timeout', '--enc']
/** A verb deletes if one of these switches is set. */
const DELETING_SWITCHES = ['drop', 'deleteIndex']

/**
 * Call this before `args` are parsed. Messages show no value, which may be a secret.
 *
 * @returns the warnings that wait for the verb's end under --json, where stderr must stay one document if the verb fails
 */
export function reportDroppedOptions(program: Command, io: Io, args: readonly string[]): string[] {
  const [repeats, waiting] = [new Map<string, Option>(), [] as string[]]
  const print = (text: string): unknown => io.stderr.write(`warning: ${printable(text)}\n`)
  const warn = (text: string): unknown => (io.flags.json ? waiting.push(text) : print(text))
  program.hook('postAction', () => waiting.forEach(print))
  const watch = (command: Command): void => {
    const given = new Map<string, { option: Option; text: unknown; value: unknown }>()
    for (const option of command.options)
      command.on(`option:${option.name()}`, (text: unknown) => {
        if ((text === '-h' || text === '--help' || text === '--dry-run') && args.includes(text))
          throw new CodedError('E_USAGE', `${option.long} needs a value, but ${text} follows it`, {
            hint: `give the value, or write ${option.long}=${text} if that is the value`,
          })
        const name = option.attributeName()
        const [before, value] = [given.get(name), command.getOptionValue(name) as unknown]
        given.set(name, { option, text, value })
        if (before === undefined || (before.option === option && before.text === text)) return
        const flags = before.option === option ? option.long! : `${before.option.long} or ${option.long}`
        for (const key of findReplaced(before.value, value))
          repeats.set(String(text).startsWith(`${key}=`) ? `${flags} ${key}` : flags, option)
      })
    command.hook('preSubcommand', (_, inner) => watch(inner))
  }
  watch(program)
  program.hook('preAction', (_, verb) => {
    const name = listWords(verb).join(' ')
    const isDeleting = DELETING_SWITCHES.some((key) => verb.getOptionValue(key) === true)
    for (const [what, { long }] of repeats)
      if (!HARMLESS.includes(long!) && (isDeleting || REFUSED.some((pattern) => pattern.test(`${name} ${long}`))))
        throw new CodedError('E_USAGE', `${what} is given more than once, so nothing was done`, {
          hint: 'give one value, and run the command again for each further one',
        })
    for (const what of repeats.keys()) warn(`${what} is given more than once, and only the last value counts`)
    // commander accepts the options of `backup` after `backup verify` too. Only `attest verify` reads one of them.
    for (const option of verb.parent === program ? [] : verb.parent!.options)
      if (verb.parent!.getOptionValueSource(option.attributeName()) === 'cli' && option.long !== '--roots')
        warn(`${option.long} has no effect on ${name}`)
  })
  return waiting
}

/** Returns the keys of KEY=VALUE whose values were replaced, or an empty key if the whole value was. */
function findReplaced(before: unknown, after: unknown): string[] {
  if (isObject(before) && isObject(after)) return Object.keys(before).filter((key) => before[key] !== after[key])
  const kept = Array.isArray(before) && Array.isArray(after) ? after.slice(0, before.length) : after
  return isDeepStrictEqual(before, kept) ? [] : ['']
}
