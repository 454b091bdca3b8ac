import { canonicalJson } from '../../../../protocols/shared/canonical-json.ts'
import { resolved, textOf } from './definition.ts'
import type { Schema } from './types.ts'
import { compile } from './validator.ts'

type Keywords = Exclude<Schema, boolean>
type Problem = string | undefined

const NARROWED = new WeakMap<Keywords, Record<string, Keywords>>()
const ANYTHING = { additionalProperties: true }
const TYPES = ['null', 'boolean', 'object', 'array', 'number', 'string']
/** The keywords that constrain only values of one type. */
const OF_TYPE: Readonly<Record<string, RegExp>> = {
  object: /^(required|dependent.*|propertyNames|.*[pP]roperties)$/,
  array: /^(.*[iI]tems|.*[cC]ontains)$/,
  string: /^(pattern|m..Length)$/,
  number: /^(multipleOf|.*imum)$/,
}
/** Keywords whose meaning depends on each other, so that they count as unchanged only together. */
const GROUPS = [
  ['if', 'then', 'else'],
  ['contains', 'minContains', 'maxContains'],
]

const canonical = (part: unknown): string => canonicalJson(JSON.parse(textOf(part)))
const isSame = (a: unknown, b: unknown): boolean =>
  a === b || (a !== undefined && b !== undefined && canonical(a) === canonical(b))
const typesOf = ({ type = TYPES }: Keywords): string[] => [type].flat()
const undecided = (path: string): string => `${path} has changed in a way that cannot be decided`

/**
 * Checks that a reader accepts every value that a writer can produce. The writer is closed: it writes only the properties
 * that it declares. The reader is open: it ignores properties that it does not declare.
 *
 * @returns the first difference that breaks this or that cannot be decided, with its path
 */
export function whyUnreadable(writer: Schema, reader: Schema): Problem {
  return new Assumptions().compare(writer, reader)
}

/** A comparison of recursive schemas meets the same pair again, and then assumes that the pair is readable. */
class Assumptions {
  readonly #pairs: (readonly [writer: Schema, reader: Schema])[] = []

  compare(givenWriter: Schema, givenReader: Schema, path = '#'): Problem {
    const [writer, reader] = [resolved(givenWriter), resolved(givenReader)]
    if (writer === givenWriter && reader === givenReader) return ofSchemas(this, writer, reader, path)
    if (this.#pairs.some(([one, other]) => one === writer && other === reader)) return undefined
    const before = this.#pairs.push([writer, reader]) - 1
    const problem = ofSchemas(this, writer, reader, path)
    // The pairs that were found readable since then may rest on this one.
    if (problem !== undefined) this.#pairs.length = before
    return problem
  }
}

function ofSchemas(assumed: Assumptions, writer: Schema, reader: Schema, path: string): Problem {
  if (writer === false || reader === true || isSame(writer, reader)) return undefined
  if (reader === false) return `${path} is not allowed by the reader`
  if (writer === true) return assumed.compare(ANYTHING, reader, path)
  if ('const' in writer || 'enum' in writer) return ofValues(writer, reader, path)
  const { anyOf, ...rest } = writer
  if (anyOf !== undefined && Object.keys(rest).length === 0)
    return first(anyOf as Schema[], (branch) => assumed.compare(branch, reader, path))
  return first(typesOf(writer), (type) =>
    first(Object.keys(reader), (keyword) =>
      appliesTo(keyword, type) ? ofKeyword(assumed, keyword, type, writer, reader, path) : undefined,
    ),
  )
}

function first<T>(items: readonly T[], check: (item: T, at: number) => Problem): Problem {
  for (const [at, item] of items.entries()) {
    const problem = check(item, at)
    if (problem !== undefined) return problem
  }
  return undefined
}

function appliesTo(keyword: string, type: string): boolean {
  const only = Object.keys(OF_TYPE).find((name) => OF_TYPE[name]!.test(keyword))
  return only === undefined || only === (type === 'integer' ? 'number' : type)
}

function ofValues(writer: Keywords, reader: Keywords, path: string): Problem {
  const [writes, reads] = [compile(writer), compile(reader)]
  const values: unknown[] = 'const' in writer ? [writer['const']] : writer['enum']
  return first(values, (value) =>
    writes.problem(value) === undefined && reads.problem(value) !== undefined
      ? `${path} may be ${JSON.stringify(value).slice(0, 100)}, which the reader refuses`
      : undefined,
  )
}

function ofKeyword(
  assumed: Assumptions,
  keyword: string,
  type: string,
  writer: Keywords,
  reader: Keywords,
  path: string,
): Problem {
  const [written, read] = [writer[keyword], reader[keyword]]
  const here = `${path}/${keyword}`
  const unless = (holds: boolean): Problem => (holds ? undefined : `${here} is stricter in the reader`)
  if (keyword.endsWith('imum')) return unless(keepsBound(keyword, writer, read))
  if (/^min(Length|Items|Properties)$/.test(keyword)) return unless((written ?? 0) >= read)
  if (/^max(Length|Items|Properties)$/.test(keyword)) return unless((written ?? Infinity) <= read)
  switch (keyword) {
    case 'type': {
      const isRead = typesOf(reader).some((one) => one === type || (one === 'number' && type === 'integer'))
      return isRead ? undefined : `${path} may be of the type ${type}, which the reader refuses`
    }
    case 'enum':
    case 'const':
      return unless(false)
    case 'multipleOf':
      return unless(Number.isInteger((written ?? (type === 'integer' ? 1 : NaN)) / read))
    case 'uniqueItems':
      return unless(read === false || written === true)
    case 'required':
      return first(read as string[], (name) =>
        writer['required']?.includes(name) ? undefined : `${path}/properties/${name} is required only by the reader`,
      )
    case 'properties':
    case 'additionalProperties':
      return ofProperties(assumed, writer, reader, path)
    case 'items':
    case 'prefixItems':
      return ofItems(assumed, writer, reader, path)
    case 'allOf':
    case 'anyOf':
      return isSame(written, read) ? undefined : ofBranches(assumed, keyword, narrowed(writer, type), read, here)
    default: {
      const group = GROUPS.find((keywords) => keywords.includes(keyword)) ?? [keyword]
      const isKept = !keyword.startsWith('unevaluated') && group.every((one) => isSame(writer[one], reader[one]))
      return isKept ? undefined : undecided(here)
    }
  }
}

/** Returns the same object each time, so that `Assumptions` recognises it. */
function narrowed(writer: Keywords, type: string): Keywords {
  if (writer['type'] === type) return writer
  const byType = NARROWED.getOrInsert(writer, {})
  return (byType[type] ??= { ...writer, type })
}

function keepsBound(keyword: string, writer: Keywords, bound: number): boolean {
  const isLower = keyword.endsWith('inimum')
  const sign = isLower ? 1 : -1
  const inclusive = sign * writer[isLower ? 'minimum' : 'maximum']
  const exclusive = sign * writer[isLower ? 'exclusiveMinimum' : 'exclusiveMaximum']
  const limit = sign * bound
  return exclusive >= limit || inclusive > limit || (inclusive === limit && !keyword.startsWith('exclusive'))
}

function ofBranches(
  assumed: Assumptions,
  keyword: string,
  writer: Keywords,
  branches: Schema[],
  path: string,
): Problem {
  if (keyword === 'allOf') return first(branches, (branch, at) => assumed.compare(writer, branch, `${path}/${at}`))
  return branches.some((branch) => assumed.compare(writer, branch) === undefined) ? undefined : undecided(path)
}

function ofProperties(assumed: Assumptions, writer: Keywords, reader: Keywords, path: string): Problem {
  const written = new Map<string, Schema>(Object.entries(writer['properties'] ?? {}))
  const read = new Map<string, Schema>(Object.entries(reader['properties'] ?? {}))
  const othersRead: Schema = reader['additionalProperties'] || true
  // These keywords can declare further properties, whose values are not known here.
  const declaresMore = ['patternProperties', 'allOf', 'anyOf', 'oneOf', 'then', 'else', 'dependentSchemas'].find(
    (keyword) => keyword in writer,
  )
  const problem = first([...new Set([...written.keys(), ...read.keys()])], (name) => {
    const here = `${path}/properties/${name}`
    if (!written.has(name) && declaresMore !== undefined && textOf(writer[declaresMore]).includes(`"${name}"`))
      return undecided(here)
    const mayAppear = 'patternProperties' in writer || writer['required']?.includes(name) === true
    const undeclared: Schema = 'patternProperties' in writer || (writer['additionalProperties'] ?? mayAppear)
    return assumed.compare(written.get(name) ?? undeclared, read.get(name) ?? othersRead, here)
  })
  if (problem !== undefined || othersRead === true) return problem
  const here = `${path}/additionalProperties`
  const isKept =
    declaresMore === undefined ||
    (isSame(writer['patternProperties'], reader['patternProperties']) && 'additionalProperties' in writer)
  return isKept ? assumed.compare(writer['additionalProperties'] ?? false, othersRead, here) : undecided(here)
}

function ofItems(assumed: Assumptions, writer: Keywords, reader: Keywords, path: string): Problem {
  const item = (schema: Keywords, at: number): Schema => schema['prefixItems']?.[at] ?? schema['items'] ?? true
  const fixed = Math.max(writer['prefixItems']?.length ?? 0, reader['prefixItems']?.length ?? 0)
  return first(Array.from({ length: fixed + 1 }), (_, at) =>
    assumed.compare(item(writer, at), item(reader, at), at < fixed ? `${path}/prefixItems/${at}` : `${path}/items`),
  )
}
