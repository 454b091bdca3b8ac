import { z } from 'zod'
import { defineCodec, type Codec } from '../../protocols/shared/codec.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { Draft } from './draft.ts'
import { whole } from './fields.ts'
import { MAX_COMMAND_BYTES, MAX_GROWTH } from './limits.ts'
import type { Refusal, Result } from './records.ts'

/** Commands from version 6 on may be this large. Earlier ones keep `MAX_COMMAND_BYTES`, as on released members. */
const MAX_LARGE_COMMAND_BYTES = 262_144
const LARGE_SINCE = 6
/** How many commands each released version has. Members that announce the same version must know the same types. */
const FROZEN_COUNTS: readonly number[] = [15, 2, 4, 5, 48, 27, 18, 10, 4, 3, 9, 8]
/** An unknown type halts the member from this version on. Released members skip an unknown type of an earlier version. */
const HALTS_SINCE = 8

/**
 * One command that a cell can agree on.
 *
 * Every member must do the same with every entry of the log, whatever its release. A definition that a release has
 * shipped is therefore never changed: another schema or another effect is another command, under a type of its own.
 */
export interface CommandDefinition<Type extends string, Schema extends z.ZodRawShape, Value = never> {
  /** its name in the log */
  readonly type: Type
  /**
   * The first version of the commands that has it. A release that adds commands gives them all the next number; a member
   * that knows only lower ones must stop at such an entry, so it is not proposed before all members know the number.
   */
  readonly since: number
  /**
   * The command's own fields; others are refused. Check them by the bytes alone, not by tables of the runtime, such as
   * Unicode classes: these differ between versions of Node.
   */
  readonly schema: Schema
  /**
   * How many entries it may add to the state, {@link MAX_GROWTH} at most. A command that grows is refused in a full
   * state, so this is 0 for commands that must still work then: those that remove or revoke, and those bounded by the
   * number of members.
   */
  readonly grows: number | ((fields: FieldsOf<Schema>) => number)
  /**
   * The schema of the value that `apply` returns when it succeeds. The state keeps the value for retries, so it may
   * take at most 1 KiB when encoded. A larger or invalid value undoes the command.
   */
  readonly returns?: z.ZodType<Value>
  /**
   * Changes the state. The result must depend only on the draft and the fields, and never on a clock, randomness or
   * I/O.
   */
  readonly apply: (draft: Draft, fields: FieldsOf<Schema>) => ResultOf<NoInfer<Value>>
}

type ResultOf<Value> = [Value] extends [never] ? Result : Refusal | { readonly ok: true; readonly value: Value }

type FieldsOf<Schema extends z.ZodRawShape> = z.infer<z.ZodObject<Schema, z.core.$strict>>

/** A definition of any command: `any`, since its functions take the fields of that command alone. */
export interface AnyDefinition extends Pick<CommandDefinition<string, z.ZodRawShape>, 'type' | 'since' | 'schema'> {
  readonly grows: number | ((fields: any) => number)
  readonly returns?: z.ZodType
  readonly apply: (draft: Draft, fields: any) => Result
}

/** @returns the same definition, with the types of its fields inferred */
export function defineCommand<const Type extends string, Schema extends z.ZodRawShape, Value = never>(
  definition: CommandDefinition<Type, Schema, Value>,
): CommandDefinition<Type, Schema, Value> {
  return definition
}

declare const ofFeature: unique symbol
/** The request of a feature's command. The proposer adds the session and the time. */
export interface FeatureRequest {
  readonly type: string & { readonly [ofFeature]: true }
}

/** @returns what to propose, with the types of the definition's fields checked */
export function requestOf<Type extends string, Schema extends z.ZodRawShape>(
  { type }: Pick<CommandDefinition<Type, Schema>, 'type' | 'schema'>,
  fields: FieldsOf<Schema>,
): FeatureRequest {
  return { ...fields, type: type as string as FeatureRequest['type'] }
}

/**
 * Proposes a command that has `returns`, and waits until this node has applied it.
 *
 * @returns the value that `apply` returned
 * @throws {CodedError} the same errors as `submit`
 */
export async function execute<Type extends string, Schema extends z.ZodRawShape, Value>(
  cell: { submit(request: FeatureRequest): Promise<unknown> },
  definition: CommandDefinition<Type, Schema, Value>,
  fields: FieldsOf<Schema>,
): Promise<Value> {
  const result = (await cell.submit(requestOf(definition, fields))) as { value: Value }
  return result.value
}

/**
 * Identifies the proposer. Each process picks a random `client`, `opened` is an index that it had applied by then, and
 * `sequence` counts its commands from 1.
 */
const sessionSchema = z.strictObject({
  client: z.string().regex(/^[A-Za-z0-9_-]{1,64}$/),
  opened: whole,
  sequence: whole,
})

/** `id`: unique to the command, and the same when it is tried again. `time`: the proposer's, Unix milliseconds. */
const head = {
  id: z.string().regex(/^[\x21-\x7e]{1,64}$/),
  session: sessionSchema,
  time: whole,
}

/** What every command has beside its own fields. */
export type CommandHead = { v: number } & FieldsOf<typeof head>
/** A command of any definition. */
export type AnyCommand = CommandHead & { readonly type: string }
/** The command of a definition, as the log has it. */
export type CommandOf<Definition extends AnyDefinition> = Definition extends {
  type: infer Type extends string
  schema: infer Schema extends z.ZodRawShape
}
  ? AnyCommand & FieldsOf<Schema & { type: z.ZodLiteral<Type> }>
  : never

export type Read =
  | { readonly command: AnyCommand; readonly definition: AnyDefinition }
  | { readonly refused: 'E_COMMAND_MALFORMED' | 'E_COMMAND_VERSION' }

/** The commands that the members of a cell can agree on. A table is immutable. */
export interface CommandTable<Definition extends AnyDefinition = AnyDefinition> {
  /** The newest command version in the table. */
  readonly version: number
  /** At most 256 KiB, or 64 KiB up to version 5. Throws E_FRAME_TOO_LARGE, E_FRAME_MALFORMED or E_FRAME_SCHEMA. */
  readonly codec: Codec<CommandOf<Definition>>
  /**
   * @returns the version under which every release writes a command of this type
   * @throws {RangeError} for a type that is not in the table
   */
  versionOf(type: string): number
  /** Never throws: what an entry holds is decided by its bytes alone. */
  read(data: Uint8Array): Read
}

/** @throws {RangeError} for a definition that is out of bounds, or whose type is taken */
export function createCommandTable<const Definition extends AnyDefinition>(
  definitions: readonly Definition[],
): CommandTable<Definition> {
  const byType = new Map<string, Definition>()
  for (const definition of definitions) {
    checkDefinition(definition)
    if (byType.has(definition.type)) throw new RangeError(`two commands are called ${definition.type}`)
    byType.set(definition.type, definition)
  }
  const version = Math.max(...definitions.map(({ since }) => since))
  const schemas = definitions.map(({ type, since, schema }) =>
    z.strictObject({ ...head, v: z.literal(since), type: z.literal(type), ...schema }),
  )
  const schema = z.discriminatedUnion('type', schemas as never) as z.ZodType<unknown>
  const codec = commandCodec(schema as z.ZodType<CommandOf<Definition>>)
  return {
    version,
    codec,
    versionOf(type) {
      const definition = byType.get(type)
      if (definition === undefined) throw new RangeError(`the table of this cell has no command ${type}`)
      return definition.since
    },
    read(data) {
      try {
        const command: AnyCommand = codec.decode(data)
        return { command, definition: byType.get(command.type)! }
      } catch {
        const { v, type } = headOf(data)
        const isUnknown = v > version || (v >= HALTS_SINCE && byType.get(type as string)?.since !== v)
        return { refused: isUnknown ? 'E_COMMAND_VERSION' : 'E_COMMAND_MALFORMED' }
      }
    },
  }
}

/** @throws {CodedError} E_COMMAND_VERSION unless the frozen versions have as many commands as were released */
export function checkComplete(definitions: readonly AnyDefinition[]): void {
  for (const [index, released] of FROZEN_COUNTS.entries()) {
    const found = definitions.filter(({ since }) => since === index + 1).length
    if (found === released) continue
    const counts = `this program has ${found} agreed commands of version ${index + 1}, but ${released} were released`
    throw new CodedError('E_COMMAND_VERSION', `${counts}, so its state would differ from that of its cell`, {
      hint: `install a complete release. In a build of your own, keep the commands of every feature, and give new commands version ${FROZEN_COUNTS.length + 1} or later`,
    })
  }
}

function commandCodec<Command extends AnyCommand>(schema: z.ZodType<Command>): Codec<Command> {
  const large = defineCodec('cell command', MAX_LARGE_COMMAND_BYTES, schema)
  const checkSize = ({ v }: Command, { length }: Uint8Array): void => {
    if (v < LARGE_SINCE && length > MAX_COMMAND_BYTES)
      throw new CodedError('E_FRAME_TOO_LARGE', `cell command: ${length} bytes, the limit is ${MAX_COMMAND_BYTES}`)
  }
  return {
    ...large,
    encode(command) {
      const bytes = large.encode(command)
      checkSize(command, bytes)
      return bytes
    },
    decode(bytes) {
      const command = large.decode(bytes)
      checkSize(command, bytes)
      return command
    },
  }
}

function checkDefinition({ type, since, schema, grows }: AnyDefinition): void {
  if (!/^[a-z][a-z0-9-]{0,62}$/.test(type)) throw new RangeError(`not a name for a command: ${type}`)
  if (!Number.isSafeInteger(since) || since < 1) throw new RangeError(`${type}: since is a whole number from 1`)
  const taken = ['v', 'type', ...Object.keys(head)].find((key) => Object.hasOwn(schema, key))
  if (taken !== undefined) throw new RangeError(`${type}: every command has a field ${taken} already`)
  if (typeof grows === 'number' && !(grows >= 0 && grows <= MAX_GROWTH))
    throw new RangeError(`${type}: grows is 0 to ${MAX_GROWTH}`)
}

/** @returns for how many new entries there must be room */
export function growthOf({ grows }: AnyDefinition, command: AnyCommand): number {
  return typeof grows === 'number' ? grows : Math.min(grows(command), MAX_GROWTH)
}

export function isCommand<Definition extends AnyDefinition>(
  definition: Definition,
  command: AnyCommand,
): command is CommandOf<Definition> {
  return command.type === definition.type
}

const anyVersion = defineCodec('command of any version', MAX_LARGE_COMMAND_BYTES, z.looseObject({ v: whole }))
const timed = defineCodec('time of a command', MAX_LARGE_COMMAND_BYTES, z.looseObject({ time: whole }))

/** The version is 0 if the data has none. */
function headOf(data: Uint8Array): { v: number; type?: unknown } {
  try {
    return anyVersion.decode(data)
  } catch {
    return { v: 0 }
  }
}

/** Returns the time of a command of any version in Unix milliseconds, or 0, which never moves the state's time back. */
export function timeOfCommand(data: Uint8Array): number {
  try {
    return timed.decode(data).time
  } catch {
    return 0
  }
}
