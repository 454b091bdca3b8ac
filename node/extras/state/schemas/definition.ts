import type { Schema } from './types.ts'

/**
 * The target of a reference that is not expanded. A schema refers to it as `{ linked: definition }`. The fields are
 * private, so that code that walks a schema never runs in a circle.
 */
export class Definition {
  readonly #path: string
  #schema: Schema = true

  constructor(path: string) {
    this.#path = path
  }

  get path(): string {
    return this.#path
  }

  get schema(): Schema {
    return this.#schema
  }

  set schema(schema: Schema) {
    this.#schema = schema
  }
}

export function resolved(schema: Schema): Schema {
  return typeof schema === 'object' && 'linked' in schema ? resolved((schema['linked'] as Definition).schema) : schema
}

/** The JSON of a part of a schema and of the definitions that it reaches, which are numbered in their order. */
export function textOf(part: unknown): string {
  const numbers = new Map<Definition, number>()
  const replacer = (_key: string, value: unknown): unknown => {
    if (!(value instanceof Definition)) return value
    return numbers.getOrInsert(value, numbers.size)
  }
  const texts = [JSON.stringify(part, replacer)]
  for (const { schema } of numbers.keys()) texts.push(JSON.stringify(schema, replacer))
  return `[${texts.join(',')}]`
}
