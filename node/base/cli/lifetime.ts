import { Option, type Command } from 'commander'
import { spelled } from './typed-words.ts'

interface Lifetime {
  /** The API's name for the value, if it differs from that of the released flag. */
  parameter?: string
  description?: string
  parse?(text: string): unknown
}

/**
 * Adds `--for`, the one flag for a lifetime, to a verb that was released with another flag, and hides that one. Both
 * set the same value, so the verb's action reads it under the released name.
 */
export function lifetimeFlag(command: Command, released: string, lifetime: Lifetime = {}): Command {
  const former = command.options.find(({ long }) => long === released)!.hideHelp()
  const { parameter = former.attributeName(), description = former.description, parse = former.parseArg! } = lifetime
  const option = new Option('--for <duration>', description).argParser(parse)
  option.attributeName = () => former.attributeName()
  for (const flag of [option, former])
    command.on(`option:${flag.name()}`, () => spelled(command, { [parameter]: flag.long! }))
  return command.addOption(option)
}
