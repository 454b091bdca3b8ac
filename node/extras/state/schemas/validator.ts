import { Ajv2020, type ErrorObject, type ValidateFunction } from 'ajv/dist/2020.js'
import { RE2JS } from 're2js'
import { canonicalJson } from '../../../../protocols/shared/canonical-json.ts'
import { CodedError, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Definition } from './definition.ts'
import { invalidSchema } from './expand.ts'
import type { Schema } from './types.ts'

const MAX_PATTERN_CHARS = 1024
/** The limit for all patterns of a schema together, in instructions of RE2. */
const MAX_INSTRUCTIONS = 20_000
const MAX_PROBLEM_CHARS = 300
const MAX_ALTERNATIVES = 3
const OPTIONS = { strict: false, validateFormats: false, ownProperties: true, logger: false } as const

export interface Validator {
  /** An upper bound for the steps that one byte of a value can cost. It is infinite if there is no such bound. */
  weight: number
  /** @returns why the value does not match, or undefined */
  problem(value: unknown): string | undefined
}

let metaValidator: Ajv2020 | undefined

/** Checks the values of the keywords. @throws {CodedError} E_SCHEMA_INVALID */
export function checkKeywords(schema: Schema, path: string): void {
  metaValidator ??= new Ajv2020(OPTIONS)
  if (metaValidator.validateSchema(schema) === true) return
  const [first] = metaValidator.errors ?? []
  throw invalidSchema(`${path}${first?.instancePath} ${first?.message}`)
}

/** Patterns run in linear time on RE2, unless they look ahead or behind. @throws {CodedError} E_SCHEMA_INVALID */
export function compile(schema: Schema): Validator {
  const programs = new Map<string, RE2JS>()
  let instructions = 0
  let weight = JSON.stringify(schema).length
  const regExp = (pattern: string) => {
    const known = programs.get(pattern)
    const program = known ?? compilePattern(pattern)
    if (program instanceof RegExp) {
      weight = Infinity
      return program
    }
    programs.set(pattern, program)
    weight += program.programSize()
    if (known === undefined) instructions += program.programSize()
    if (instructions > MAX_INSTRUCTIONS) throw invalidSchema('its patterns are too large')
    // Ajv tells patterns apart by `toString`.
    return { test: (text: string) => program.matcher(text).find(), toString: () => pattern }
  }
  const code = { regExp: Object.assign(regExp, { code: 're2js' }), optimize: false }
  const ajv = new Ajv2020({ ...OPTIONS, meta: false, validateSchema: false, multipleOfPrecision: 9, code })
  // Ajv compares every pair of items.
  ajv.removeKeyword('uniqueItems').addKeyword({
    keyword: 'uniqueItems',
    type: 'array',
    errors: false,
    error: { message: 'must not have duplicate items' },
    validate: (isUnique: boolean, items: unknown[]) =>
      !isUnique || new Set(items.map((item) => canonicalJson(item))).size === items.length,
  })
  const links = new Links(ajv)
  try {
    const validate = ajv.compile(schema)
    const linked = links.compile()
    // `uniqueItems` reads a whole array, and a recursive schema can repeat that on every level.
    weight += linked.includes('"uniqueItems":true') ? Infinity : linked.length
    const problem = (value: unknown): string | undefined => {
      try {
        return validate(value) ? undefined : explain(validate.errors!)
      } finally {
        links.forget()
      }
    }
    return { weight, problem }
  } catch (error) {
    throw error instanceof CodedError ? error : invalidSchema(messageOf(error))
  }
}

/** Checks each part of a value only once against each definition. Otherwise a recursive `anyOf` takes exponential time. */
class Links {
  readonly #ajv: Ajv2020
  readonly #validators = new Map<Definition, ValidateFunction | undefined>()
  readonly #results = new Map<Definition, Map<unknown, ErrorObject[]>>()

  constructor(ajv: Ajv2020) {
    this.#ajv = ajv.addKeyword({ keyword: 'linked', compile: (definition: Definition) => this.#keyword(definition) })
  }

  /** Compiles the definitions that the schema reaches. @returns their text */
  compile(): string {
    let text = ''
    for (const definition of this.#validators.keys()) {
      this.#validators.set(definition, this.#ajv.compile(definition.schema))
      text += JSON.stringify(definition.schema)
    }
    return text
  }

  forget(): void {
    this.#results.clear()
  }

  #keyword(definition: Definition) {
    if (!this.#validators.has(definition)) this.#validators.set(definition, undefined)
    const check = (value: unknown, place?: { instancePath: string }): boolean => {
      const results = this.#results.getOrInsert(definition, new Map<unknown, ErrorObject[]>())
      const validate = this.#validators.get(definition)!
      if (!results.has(value)) results.set(value, validate(value) ? [] : relevant(validate.errors!))
      const errors = results.get(value)!
      check.errors = errors.map((error) => ({ ...error, instancePath: place!.instancePath + error.instancePath }))
      return errors.length === 0
    }
    check.errors = [] as ErrorObject[]
    return check
  }
}

function compilePattern(pattern: string): RE2JS | RegExp {
  if (pattern.length > MAX_PATTERN_CHARS)
    throw invalidSchema(`a pattern is longer than ${MAX_PATTERN_CHARS} characters`)
  try {
    return RE2JS.compile(RE2JS.translateRegExp(pattern))
  } catch (error) {
    // RE2 has no lookaround, which pydantic uses for decimals.
    if (/\(\?<?[=!]/.test(pattern)) return new RegExp(pattern, 'u')
    throw invalidSchema(`the pattern ${pattern} is not valid in RE2 (${messageOf(error)})`)
  }
}

const matchesNoBranch = ({ keyword, params }: ErrorObject): boolean =>
  keyword === 'anyOf' || (keyword === 'oneOf' && params['passingSchemas'] === null)

/** Keeps the last error. If no branch of a union has matched, the errors of the branches that got furthest precede it. */
function relevant(errors: readonly ErrorObject[]): ErrorObject[] {
  const last = errors.at(-1)!
  if (!matchesNoBranch(last)) return [last]
  // An optional field is a union with null, and that branch explains nothing.
  const reasons = errors.filter((error) => !matchesNoBranch(error) && error.params['type'] !== 'null')
  reasons.sort((a, b) => b.instancePath.length - a.instancePath.length)
  return [...reasons.slice(0, MAX_ALTERNATIVES), last]
}

function explain(errors: readonly ErrorObject[]): string {
  const kept = relevant(errors)
  const texts = new Set((kept.length === 1 ? kept : kept.slice(0, -1)).map(describe))
  return [...texts].join(', or ').slice(0, MAX_PROBLEM_CHARS).toWellFormed()
}

function describe({ instancePath, message, params }: ErrorObject): string {
  const detail: unknown =
    params['additionalProperty'] ?? params['unevaluatedProperty'] ?? params['allowedValues'] ?? params['allowedValue']
  return `${instancePath || 'the value'} ${message}${detail === undefined ? '' : `: ${JSON.stringify(detail)}`}`
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** @returns why a text is not JSON that the validator accepts, or undefined */
export function problemOfText(validator: Validator, text: string | Uint8Array): string | undefined {
  let value: unknown
  try {
    value = JSON.parse(typeof text === 'string' ? text : UTF8.decode(text))
  } catch {
    return 'the value is not JSON'
  }
  try {
    return validator.problem(value)
  } catch (error) {
    if (error instanceof RangeError) return 'the value is nested too deeply'
    throw error
  }
}
