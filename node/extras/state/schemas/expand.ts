import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isObject } from '../../../../protocols/shared/is-object.ts'
import { Definition } from './definition.ts'
import { CURRENT_DRAFT, EARLIER_DRAFT, modernized } from './dialects.ts'
import type { Schema } from './types.ts'

const MAX_SUBSCHEMAS = 2000
const MAX_DEPTH = 48
const REFERENCE = /^(?:(?:ipfs:\/\/)?(b[a-z2-7]{58}))?(?:#(\/.*)?|#([\w.:-]+))?$/

const words = (text: string): Set<string> => new Set(text.split(/\s+/))
const ANNOTATIONS = words(`$schema $comment $defs definitions title description default examples deprecated readOnly
  writeOnly format contentEncoding contentMediaType $anchor contentSchema discriminator`)
const PLAIN = words(`type enum const multipleOf minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength
  pattern minItems maxItems uniqueItems minContains maxContains minProperties maxProperties required dependentRequired`)
const WITH_SCHEMA = words(`items contains additionalProperties propertyNames not if then else unevaluatedItems
  unevaluatedProperties`)
const WITH_LIST = words('allOf anyOf oneOf prefixItems')
const WITH_MAP = words('properties patternProperties dependentSchemas')
/** The subschemas of these keywords apply to the value itself, and not to a part of it. */
const IN_PLACE = words('allOf anyOf oneOf not if then else dependentSchemas')

export function invalidSchema(problem: string): CodedError {
  return new CodedError('E_SCHEMA_INVALID', `the schema cannot be used: ${problem}`, {
    hint: 'docs/extras/schemas.md lists the keywords and limits',
  })
}

export interface Expanded {
  expanded: Schema
  definitions: Definition[]
}

type Find = (cid: string) => unknown

/** Where a subschema stands. */
interface Place {
  /** The document in which local references are resolved. */
  root: unknown
  path: string
  depth: number
  /** The definition that applies this subschema to its own value. */
  owner?: Definition | undefined
  /** `unevaluatedProperties` and `unevaluatedItems` must see through references, so those beneath them are expanded. */
  isObserved?: boolean
}

class TooLarge extends Error {}

/**
 * Removes annotations, and replaces each reference with its target. If that tree would be too large, as that of a
 * recursive schema is, the references become links to definitions instead. In both forms the work of a validator is
 * bounded by the size of the schema times the size of the value.
 *
 * @param find - returns the schema with this CID, or undefined
 * @throws {CodedError} E_SCHEMA_INVALID
 */
export function expand(root: unknown, find: Find, isLinked = false): Expanded {
  try {
    return new Expansion(find, isLinked).run(root)
  } catch (error) {
    if (!(error instanceof TooLarge)) throw error
    if (isLinked) throw invalidSchema(error.message)
    return expand(root, find, true)
  }
}

class Expansion {
  readonly #find: Find
  readonly #isLinked: boolean
  /** By the subschema as it was given. */
  readonly #definitions = new Map<unknown, { definition: Definition; root: unknown }>()
  /** The definitions that each definition applies to its own value. */
  readonly #inPlace = new Map<Definition, Definition[]>()
  #count = 0

  constructor(find: Find, isLinked: boolean) {
    this.#find = find
    this.#isLinked = isLinked
  }

  run(document: unknown): Expanded {
    const expanded = this.#schema(document, { root: document, path: '#', depth: 0 })
    for (const [given, { definition, root }] of this.#definitions)
      definition.schema = this.#schema(given, { root, path: definition.path, depth: 0, owner: definition })
    const isDone = new Map<Definition, boolean>()
    const visit = (definition: Definition): void => {
      if (isDone.get(definition) === false)
        throw invalidSchema(`${definition.path} refers to itself for the same value, so a check would never end`)
      if (isDone.has(definition)) return
      isDone.set(definition, false)
      this.#inPlace.get(definition)!.forEach(visit)
      isDone.set(definition, true)
    }
    const definitions = [...this.#inPlace.keys()]
    definitions.forEach(visit)
    return { expanded, definitions }
  }

  #schema(given: unknown, place: Place): Schema {
    const { root, path, depth } = place
    if (++this.#count > MAX_SUBSCHEMAS) throw new TooLarge(`it has more than ${MAX_SUBSCHEMAS} subschemas`)
    if (typeof given === 'boolean') return given
    if (!isObject(given)) throw invalidSchema(`${path} must be an object or a boolean`)
    if (depth >= MAX_DEPTH) throw new TooLarge(`it is nested more than ${MAX_DEPTH} levels deep`)
    const observes = 'unevaluatedProperties' in given || 'unevaluatedItems' in given
    if (this.#isLinked && observes && depth > 0 && !place.isObserved) return this.#link(given, place)
    const within = { ...place, depth: depth + 1, isObserved: observes || place.isObserved === true }
    const result: Record<string, unknown> = {}
    for (const [keyword, value] of this.#effective(given, root, path))
      result[keyword] = this.#keyword(keyword, value, {
        ...(IN_PLACE.has(keyword) ? within : { root, depth: depth + 1 }),
        path: `${path}/${keyword}`,
      })
    if (!('$ref' in given)) return result
    const target = this.#reference(given['$ref'], { ...within, path: `${path}/$ref` })
    if (Object.keys(result).length === 0) return target
    return { ...result, allOf: [...((result['allOf'] ?? []) as Schema[]), target] }
  }

  /** The keywords that constrain a value, apart from `$ref`. */
  #effective(given: Record<string, unknown>, root: unknown, path: string): [string, unknown][] {
    const isEarlier = isObject(root) && EARLIER_DRAFT.test(String(root['$schema']))
    const draft = String(given['$schema'])
    if ('$schema' in given && !CURRENT_DRAFT.test(draft) && !(isEarlier && EARLIER_DRAFT.test(draft)))
      throw invalidSchema(`${path}/$schema must name the draft 2020-12, draft-07 or draft-06, or be left out`)
    const modern = modernized(given)
    if (isEarlier && '$ref' in given) return []
    return Object.entries(modern).filter(([keyword, value]) => {
      if (ANNOTATIONS.has(keyword) || keyword.startsWith('x-') || keyword === '$ref') return false
      if (keyword === '$id' && given === root) return false
      return !(keyword === '$id' && String(value).startsWith('#'))
    })
  }

  #keyword(keyword: string, value: unknown, place: Place): unknown {
    const { path } = place
    const inner = (item: unknown, name: string | number) => this.#schema(item, { ...place, path: `${path}/${name}` })
    if (PLAIN.has(keyword)) return value
    if (WITH_SCHEMA.has(keyword)) return this.#schema(value, place)
    if (WITH_LIST.has(keyword)) {
      if (!Array.isArray(value)) throw invalidSchema(`${path} must be an array`)
      return value.map(inner)
    }
    if (!WITH_MAP.has(keyword)) throw invalidSchema(`the keyword at ${path} is not supported`)
    if (!isObject(value)) throw invalidSchema(`${path} must be an object`)
    // Ajv would skip this property without a word.
    if (Object.hasOwn(value, '__proto__')) throw invalidSchema(`${path}/__proto__ is not supported`)
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, inner(item, name)]))
  }

  #reference(given: unknown, place: Place): Schema {
    const { path } = place
    const own = isObject(place.root) ? place.root['$id'] : undefined
    const isOwn = typeof own === 'string' && typeof given === 'string' && !REFERENCE.test(given)
    const reference = isOwn ? given.replace(own.replace(/#$/, ''), '') : given
    const match = typeof reference === 'string' ? REFERENCE.exec(reference) : null
    if (match === null) throw invalidSchema(`${path} must be a local reference such as #/$defs/item, or a CID`)
    const [, cid, pointer = '', anchor] = match
    const root = cid === undefined ? place.root : this.#find(cid)
    if (root === undefined) throw invalidSchema(`${path} names ${cid}, which is not a schema of this cell`)
    const target = anchor === undefined ? pointedAt(root, pointer) : anchored(root, anchor)
    if (target === undefined) throw invalidSchema(`${path} points to ${anchor ?? pointer}, which does not exist`)
    if (!this.#isLinked || place.isObserved) return this.#schema(target, { ...place, root })
    return this.#link(target, { ...place, root, path: `${cid ?? ''}#${anchor ?? pointer}` })
  }

  #link(given: unknown, { root, path, owner }: Place): Schema {
    let { definition } = this.#definitions.get(given) ?? {}
    if (definition === undefined) {
      definition = new Definition(path)
      this.#definitions.set(given, { definition, root })
      this.#inPlace.set(definition, [])
    }
    if (owner !== undefined) this.#inPlace.get(owner)!.push(definition)
    return { linked: definition }
  }
}

function pointedAt(document: unknown, pointer: string): unknown {
  let target = document
  for (const step of pointer.split('/').slice(1)) {
    const name = decodeURIComponent(step).replaceAll('~1', '/').replaceAll('~0', '~')
    if (target === null || typeof target !== 'object' || !Object.hasOwn(target, name)) return undefined
    target = Reflect.get(target, name)
  }
  return target
}

const anchorsIn = new WeakMap<object, Map<unknown, unknown>>()

function anchored(document: unknown, name: string): unknown {
  if (!isObject(document)) return undefined
  if (!anchorsIn.has(document)) {
    const anchors = new Map<unknown, unknown>()
    const parts: unknown[] = [document]
    for (const part of parts) {
      if (isObject(part)) anchors.set(typeof part['$anchor'] === 'string' ? `#${part['$anchor']}` : part['$id'], part)
      if (part !== null && typeof part === 'object') for (const inner of Object.values(part)) parts.push(inner)
    }
    anchorsIn.set(document, anchors)
  }
  return anchorsIn.get(document)!.get(`#${name}`)
}
