import { Argument, Option, type Command } from 'commander'
import type { z } from 'zod'
import { EXIT, type ExitCode } from '../host/error-kinds.ts'
import { kindOfParam } from '../http/query-text.ts'
import type { DocumentOf, GivenParams, Route, RowOf } from '../http/route.ts'
import { createClient, type Client } from './client.ts'
import { noteCut, type Io } from './io.ts'
import { askRole, noteOwnView, type OwnView } from './own-view.ts'
import {
  countArgument,
  defaultVerb,
  durationArgument,
  examples,
  listArgument,
  longFlag,
  pairArgument,
  sizeArgument,
} from './program.ts'
import { staleFlag } from './stale.ts'
import { spelled } from './typed-words.ts'

/** How one parameter is typed, where its name, its type and its description in the route do not tell. */
interface Spelling {
  /** The flag without its dashes. The parameter's own name keeps its unit in the flag. */
  name?: string
  /** What stands for the value in the help (`<n>`). An argument that ends in `...` takes all remaining words. */
  value?: string
  short?: string
  help?: string
  parse?(text: string, before: never): unknown
}

/** A parameter whose name ends in a unit is typed without it, and its value has one: `--retain 30d` for `retainSeconds`. */
const UNITS: Readonly<Record<string, Spelling>> = {
  Seconds: { value: 'duration', parse: durationArgument },
  Bytes: { value: 'size', parse: sizeArgument },
}

/** How parameters are typed; those that are not named here are flags by their own name. */
interface Typed<R extends Route> {
  /** The positional arguments, in their order. The default is the parameters that the route requires. */
  arguments?: readonly (keyof R['params']['shape'] & string)[]
  flags?: { [K in keyof R['params']['shape']]?: Spelling }
}

interface RouteVerb<R extends Route> extends Typed<R> {
  /** The default is the last part of the route's path. */
  name?: string
  /** Runs when the group is called without a verb. */
  isDefault?: true
  /** What a person at a terminal must confirm, unless `--yes` is given. */
  warning?(given: GivenParams<R>): string
  /** The default is the route's summary as an order: "Ends a share." becomes "end a share". */
  description?: string
  examples: readonly string[]
  /** What is asked for, in place of what was typed. */
  meant?(given: GivenParams<R>, client: Client): Promise<GivenParams<R>>
  /** Prints a table, so that it takes `-l`. */
  isTable?: true
  /** One document, or one row of many, for people; the width is that of a terminal, undefined where nothing is cut. */
  text(answer: DocumentOf<R> | RowOf<R>, width: number | undefined, given: GivenParams<R>, role?: string): string
  /** Tells what else there is to say, once the document is printed. */
  after?(document: DocumentOf<R>, given: GivenParams<R>): void
  /** The roles that answer only for themselves. `text` gets the role of such a node. */
  ownView?: OwnView
  /** Says how to get the rest of a list that is cut. It is given the document, or the last row and the number of rows. */
  cut?(answer: DocumentOf<R> | RowOf<R>, given: GivenParams<R>, rowCount: number): string | undefined
  /** The note for a list without rows. */
  none?: string
  /** Of a document that is bad news. */
  exitCode?(document: DocumentOf<R>): ExitCode
}

/** A verb that asks the node one thing: its arguments and flags are the parameters of the route, its answer is printed. */
export function routeVerb<R extends Route>(parent: Command, io: Io, route: R, verb: RouteVerb<R>): Command {
  const { name = route.path.split('/').at(-1)!, description = asOrder(route.summary), isDefault, text } = verb
  const command = isDefault === true ? defaultVerb(parent, name) : parent.command(name)
  const paramsOf = routeFlags(command.description(description), route, verb)
  if ('stale' in route.params.shape) staleFlag(command, io)
  if (verb.isTable === true) longFlag(command, io)
  if (verb.warning !== undefined) command.option('-y, --yes', 'do not ask on a terminal')
  command.action(async (...given: unknown[]) => {
    const client = createClient(io)
    const typed = paramsOf(given)
    if (verb.warning !== undefined && io.stdin.isTTY === true && command.getOptionValue('yes') !== true)
      await (await import('./confirm.ts')).confirm(io, verb.warning(typed))
    const params = (await verb.meant?.(typed, client)) ?? typed
    if (route.answers.document === undefined) {
      let [last, count] = [undefined as RowOf<R> | undefined, 0]
      for await (const row of client.rows(route, params)) {
        await io.row(row, (width) => text(row, width, params))
        ;[last, count] = [row, count + 1]
      }
      if (count === 0 && verb.none !== undefined) io.note(verb.none)
      return noteCut(io, last && verb.cut?.(last, params, count))
    }
    const document = await client.ask(route, params)
    io.exitCode = verb.exitCode?.(document) ?? EXIT.ok
    const role = verb.ownView && noteOwnView(io, await askRole(client), verb.ownView)
    await io.document(document, (width) => text(document, width, params, role))
    verb.after?.(document, params)
    noteCut(io, verb.cut?.(document, params, 1))
  })
  return examples(command, ...verb.examples)
}

/**
 * Adds the parameters of a route to a verb, with the bounds and the descriptions that the route gives them.
 *
 * @returns what makes them of that which commander hands to the action of the verb
 */
export function routeFlags<R extends Route>(
  command: Command,
  { params }: R,
  { arguments: chosen, flags = {} }: Typed<R> = {},
): (given: unknown[]) => GivenParams<R> {
  const shape = params.shape as Record<string, z.ZodType>
  const places = chosen ?? Object.keys(shape).filter((name) => !isOptional(shape[name]!))
  for (const name of places) {
    const schema = shape[name]!
    const { value = name, help = describe(schema), parse } = flags[name] ?? {}
    const argument = new Argument(isOptional(schema) ? `[${value}]` : `<${value}>`, help)
    command.addArgument(argument.variadic ? argument : limited(argument, schema, parse))
  }
  const named = Object.keys(shape).filter((name) => !places.includes(name) && name !== 'stale')
  const options = named.map((name) => [name, optionOf(name, shape[name]!, flags[name])] as const)
  for (const [name, option] of options) spelled(command.addOption(option), { [name]: option.long! })
  return (given) => {
    const byPlace = places.map((name, index) => [name, given[index]])
    const typed = given[places.length] as Record<string, unknown>
    const byFlag = options.map(([name, option]) => [name, typed[option.attributeName()]])
    return Object.fromEntries([...byFlag.filter(([, value]) => value !== undefined), ...byPlace]) as GivenParams<R>
  }
}

function optionOf(param: string, schema: z.ZodType, spelling?: Spelling): Option {
  const [, stem = param, unit = ''] = (spelling?.name !== param && /^(.+)(Seconds|Bytes)$/.exec(param)) || []
  const { name = stem, value, short, help = describe(schema), parse } = { ...UNITS[unit], ...spelling }
  const flag = `${short === undefined ? '' : `${short}, `}--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
  const kind = kindOfParam(schema)
  if (kind === 'boolean') return new Option(flag, help)
  const placeholder = value ?? { number: 'n', list: 'a,b', object: 'key=value', text: name }[kind]
  return limited(new Option(`${flag} <${placeholder}>`, help).makeOptionMandatory(!isOptional(schema)), schema, parse)
}

/** Refuses at the command line what the route would refuse. */
function limited<T extends Option | Argument>(given: T, schema: z.ZodType, parse: Spelling['parse']): T {
  if (parse !== undefined) return given.argParser(parse as (text: string) => unknown) as T
  const inner = innermost(schema)
  const kind = kindOfParam(schema)
  if (inner.def.type === 'enum') given.choices((inner as z.ZodEnum).options.map(String))
  if (kind === 'list') given.argParser(listArgument)
  if (kind === 'object') given.argParser(pairArgument)
  if (inner.def.type === 'number') {
    const { minValue, maxValue } = inner as z.ZodNumber
    given.argParser(countArgument(minValue ?? 0, maxValue ?? undefined))
  }
  return given
}

function asOrder(summary: string): string {
  return summary
    .replace(/^\w+/, (verb) =>
      verb
        .toLowerCase()
        .replace(/ies$/, 'y')
        .replace(/(?<=sh|ch|ss|x|o)es$|s$/, ''),
    )
    .replace(/\. (\w)/g, (_, letter: string) => `; ${letter.toLowerCase()}`)
    .replace(/\.$/, '')
}

function isOptional(schema: z.ZodType): boolean {
  return schema._zod.optin !== undefined
}

function describe(schema: z.ZodType): string {
  const { innerType } = schema.def as { innerType?: z.ZodType }
  const text = schema.description ?? (innerType === undefined ? '' : describe(innerType))
  // A word in capitals, such as CID, stays as it is.
  return text.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase())
}

function innermost(schema: z.ZodType): z.ZodType {
  const { innerType } = schema.def as { innerType?: z.ZodType }
  return innerType === undefined ? schema : innermost(innerType)
}
