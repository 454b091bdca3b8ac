import { isObject } from '../../../protocols/shared/is-object.ts'
import { ConfigDocument } from './document.ts'
import { unknownKey, type Keys } from './keys.ts'
import { parseConfig } from './parse.ts'
import type { Config, Schema } from './schema.ts'
import { filesOf, layered } from './source-file.ts'
import { fromText, fromVariables, variableOf } from './text.ts'

export type Source = 'flag' | 'variable' | 'file' | 'default'

export interface LoadOptions {
  /** The YAML file (`Paths.config`); without it, or when it is missing, nothing comes from a file. */
  path?: string | undefined
  /** `process.env` unless told. */
  env?: NodeJS.ProcessEnv
  /** Values by dotted key, as text or already typed. Undefined values are ignored. */
  flags?: Readonly<Record<string, unknown>>
}

export interface LoadedConfig {
  config: Config
  /** The source of each key's value. */
  sources: Record<string, Source>
  /** The keys whose values come from a file in the source document's form, each with that file. */
  borrowed: ReadonlyMap<string, string>
}

/**
 * Flag > `KAIROS_*` variable > file > default. `checkConfig` says whether the result makes sense
 * as a whole: this only reads it, so that `config show` works on one that does not.
 *
 * @throws {CodedError} E_CONFIG_UNKNOWN_KEY, E_CONFIG_INVALID naming file and line, variable or flag
 */
export async function loadConfigWith(schema: Schema, options: LoadOptions): Promise<LoadedConfig> {
  let raw: Record<string, unknown> = {}
  let document: ConfigDocument | undefined
  const documents = new Map<string, ConfigDocument>()
  for (const file of options.path === undefined ? [] : filesOf(options.path)) {
    document = await ConfigDocument.read(schema, file)
    const values = document.values()
    raw = layered(raw, values)
    for (const key of leaves(values)) documents.set(key, document)
  }
  const sources = new Map(leaves(raw).map((key): [string, Source] => [key, 'file']))
  const apply = (values: Iterable<[string, unknown]>, source: Source) => {
    for (const [key, value] of values) {
      setIn(raw, key.split('.'), value)
      sources.set(key, source)
      documents.delete(key)
    }
  }
  apply(fromVariables(schema.keys, options.env ?? process.env), 'variable')
  apply(fromFlags(schema.keys, options.flags ?? {}), 'flag')
  const config = parseConfig(schema, raw, (path) => {
    const key = path.filter((part) => typeof part === 'string').join('.')
    const source = sources.get(key)
    if (source === 'flag') return `flag for ${key}`
    if (source === 'variable') return variableOf(key)
    const [, holder = document] = [...documents].findLast(([one]) => isAlong(one, key)) ?? []
    return holder?.place(path) ?? 'configuration'
  })
  return {
    config,
    borrowed: new Map([...documents].flatMap(([key, { isWrapped, file }]) => (isWrapped ? [[key, file]] : []))),
    get sources() {
      return sourcesOfAll(schema.keys, sources)
    },
  }
}

/** Whether one key is the other, or lies in its section. */
function isAlong(one: string, other: string): boolean {
  return `${one}.`.startsWith(`${other}.`) || other.startsWith(`${one}.`)
}

function fromFlags(keys: Keys, flags: Readonly<Record<string, unknown>>): [string, unknown][] {
  return Object.entries(flags)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => {
      const info = keys.get(key)
      if (info === undefined) throw unknownKey(keys, key)
      return [key, typeof value === 'string' ? fromText(info, value) : value]
    })
}

function sourcesOfAll(keys: Keys, given: ReadonlyMap<string, Source>): Record<string, Source> {
  const leafKeys = keys.values().filter(({ key, type }) => type !== 'section' && !key.includes('[]'))
  return Object.fromEntries(leafKeys.map(({ key }) => [key, given.get(key) ?? 'default']))
}

function leaves(value: Record<string, unknown>, prefix = ''): string[] {
  return Object.entries(value).flatMap(([name, inner]) =>
    isObject(inner) ? leaves(inner, `${prefix}${name}.`) : [`${prefix}${name}`],
  )
}

function setIn(target: Record<string, unknown>, path: string[], value: unknown): void {
  const [name = '', ...rest] = path
  if (rest.length === 0) {
    target[name] = value
    return
  }
  const inner = target[name]
  const section = isObject(inner) ? inner : {}
  target[name] = section
  setIn(section, rest, value)
}
