// No option is dropped in silence. Commander would take the last of two values, and ignore some options of a group.
import { isDeepStrictEqual } from 'node:util'
import type { Command, Option } from 'commander'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { isObject } from '../../../protocols/shared/is-object.ts'
import { listWords } from '../../base/cli/typed-words.ts'

/** Call this before `args` are parsed. Messages show no value, which may be a secret. */
export function refuseDroppedOptions(program: Command, args: readonly string[]): void {
  let repeated: string | undefined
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
          repeated ??= String(text).startsWith(`${key}=`) ? `${flags} ${key}` : flags
      })
    command.hook('preSubcommand', (_, inner) => watch(inner))
  }
  watch(program)
  program.hook('preAction', (_, verb) => {
    if (repeated !== undefined)
      throw new CodedError('E_USAGE', `${repeated} is given more than once, so nothing was done`, {
        hint: 'give one value, and run the command again for each further one',
      })
    // commander accepts the options of `backup` after `backup verify` too. A verb gets those that it has too.
    for (const option of verb.parent === program ? [] : verb.parent!.options) {
      const key = option.attributeName()
      if (verb.parent!.getOptionValueSource(key) !== 'cli' || option.long === '--roots') continue
      if (!verb.options.some(({ long }) => long === option.long))
        throw new CodedError('E_USAGE', `${option.long} has no effect on ${listWords(verb).join(' ')}`, {
          hint: 'leave it out',
        })
      verb.setOptionValueWithSource(key, verb.parent!.getOptionValue(key), 'cli')
    }
  })
}

/** Returns the keys of KEY=VALUE whose values were replaced, or an empty key if the whole value was. */
function findReplaced(before: unknown, after: unknown): string[] {
  if (isObject(before) && isObject(after)) return Object.keys(before).filter((key) => before[key] !== after[key])
  const kept = Array.isArray(before) && Array.isArray(after) ? after.slice(0, before.length) : after
  return isDeepStrictEqual(before, kept) ? [] : ['']
}
