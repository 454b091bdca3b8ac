import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Schema } from './types.ts'

const MAX_SUBSCHEMAS = 2000
const MAX_DEPTH = 48
const DIALECT = /^https:\/\/json-schema\.org\/draft\/2020-12\/schema#?$/
const REFERENCE = /^(?:(?:ipfs:\/\/)?(b[a-z2-7]{58}))?(?:#(\/.*)?)?$/

const words = (text: string): Set<string> => new Set(text.split(/\s+/))
const ANNOTATIONS = words(`$schema $comment $defs definitions title description default examples deprecated readOnly
  writeOnly format contentEncoding contentMediaType`)
const PLAIN = words(`type enum const multipleOf minimum maximum exclusiveMinimum exclusiveMaximum minLength maxLength
  pattern minItems maxItems uniqueItems minContains maxContains minProperties maxProperties required dependentRequired`)
const WITH_SCHEMA = words(`items contains additionalProperties propertyNames not if then else unevaluatedItems
  unevaluatedProperties`)
const WITH_LIST = words('allOf anyOf oneOf prefixItems')
const WITH_MAP = words('properties patternProperties dependentSchemas')

export function invalidSchema(problem: string): CodedError {
  return new CodedError('E_SCHEMA_INVALID', `the schema cannot be used: ${problem}`, {
    hint: 'docs/schemas.md lists the keywords and limits',
  })
}

/**
 * Replaces each reference with its target and removes annotations. The result is a finite tree of known keywords, so the
 * work of a validator is bounded by the size of the tree times the size of the value.
 *
 * @param find - returns the schema with this CID, or undefined
 * @throws {CodedError} E_SCHEMA_INVALID
 */
export function expand(root: unknown, find: (cid: string) => unknown): Schema {
  return new Expansion(find).schema(root, root, '#')
}

class Expansion {
  readonly #find: (cid: string) => unknown
  /** The subschemas that lead to the present one. */
  readonly #open = new Set<unknown>()
  #count = 0

  constructor(find: (cid: string) => unknown) {
    this.#find = find
  }

  /** @param root - the document in which local references are resolved */
  schema(given: unknown, root: unknown, path: string): Schema {
    if (++this.#count > MAX_SUBSCHEMAS)
      throw invalidSchema(`it has more than ${MAX_SUBSCHEMAS} subschemas when its references are expanded`)
    if (typeof given === 'boolean') return given
    if (!isObject(given)) throw invalidSchema(`${path} must be an object or a boolean`)
    if (this.#open.has(given)) throw invalidSchema(`${path} refers to itself, and cycles are not supported`)
    if (this.#open.size >= MAX_DEPTH) throw invalidSchema(`it is nested more than ${MAX_DEPTH} levels deep`)
    if ('$schema' in given && !DIALECT.test(String(given['$schema'])))
      throw invalidSchema(`${path}/$schema must be https://json-schema.org/draft/2020-12/schema, or be left out`)
    this.#open.add(given)
    const result: Record<string, unknown> = {}
    for (const [keyword, value] of Object.entries(given)) {
      const isIgnored = ANNOTATIONS.has(keyword) || keyword.startsWith('x-') || (keyword === '$id' && given === root)
      if (!isIgnored && keyword !== '$ref') result[keyword] = this.#keyword(keyword, value, root, `${path}/${keyword}`)
    }
    const target = '$ref' in given ? this.#reference(given['$ref'], root, `${path}/$ref`) : undefined
    this.#open.delete(given)
    if (target === undefined) return result
    if (Object.keys(result).length === 0) return target
    return { ...result, allOf: [...((result['allOf'] ?? []) as Schema[]), target] }
  }

  #keyword(keyword: string, value: unknown, root: unknown, path: string): unknown {
    if (PLAIN.has(keyword)) return value
    if (WITH_SCHEMA.has(keyword)) return this.schema(value, root, path)
    if (WITH_LIST.has(keyword)) {
      if (!Array.isArray(value)) throw invalidSchema(`${path} must be an array`)
      return value.map((item, at) => this.schema(item, root, `${path}/${at}`))
    }
    if (!WITH_MAP.has(keyword)) throw invalidSchema(`the keyword at ${path} is not supported`)
    if (!isObject(value)) throw invalidSchema(`${path} must be an object`)
    // Ajv would skip this property without a word.
    if (Object.hasOwn(value, '__proto__')) throw invalidSchema(`${path}/__proto__ is not supported`)
    const entries = Object.entries(value).map(([name, item]) => [name, this.schema(item, root, `${path}/${name}`)])
    return Object.fromEntries(entries)
  }

  #reference(reference: unknown, root: unknown, path: string): Schema {
    const match = typeof reference === 'string' ? REFERENCE.exec(reference) : null
    if (match === null) throw invalidSchema(`${path} must be a local reference such as #/$defs/item, or a CID`)
    const [, cid, pointer = ''] = match
    const document = cid === undefined ? root : this.#find(cid)
    if (document === undefined) throw invalidSchema(`${path} names ${cid}, which is not a schema of this cell`)
    let target: unknown = document
    for (const step of pointer.split('/').slice(1)) {
      const name = decodeURIComponent(step).replaceAll('~1', '/').replaceAll('~0', '~')
      if (target === null || typeof target !== 'object' || !Object.hasOwn(target, name))
        throw invalidSchema(`${path} points to ${pointer}, which does not exist`)
      target = Reflect.get(target, name)
    }
    return this.schema(target, document, path)
  }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return value !== null && typeof value === 'object' && !Array.isArray(value)
}
