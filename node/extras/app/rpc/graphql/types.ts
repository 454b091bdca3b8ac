import {
  GraphQLBoolean,
  GraphQLFloat,
  GraphQLInputObjectType,
  GraphQLList,
  GraphQLNonNull,
  GraphQLObjectType,
  GraphQLScalarType,
  GraphQLString,
  type GraphQLFieldConfigArgumentMap,
  type GraphQLNullableType,
  type GraphQLOutputType,
} from 'graphql'
import type { JsonSchema } from '../../../../base/http/methods.ts'

export const JSON_SCALAR = new GraphQLScalarType({ name: 'JSON', description: 'Any JSON value.' })
/** Integers become Float, because Int has only 32 bits. */
const SCALARS: Readonly<Record<string, GraphQLScalarType>> = {
  string: GraphQLString,
  boolean: GraphQLBoolean,
  number: GraphQLFloat,
  integer: GraphQLFloat,
}
const NAME = /^(?!__)[A-Za-z_]\w*$/

interface Place {
  /** The name that an object type at this place gets. */
  name: string
  /** The schema in which references are looked up. */
  root: JsonSchema
  isInput: boolean
}

/** Converts JSON Schemas to GraphQL types. Whatever GraphQL cannot express, such as a union or a map, becomes `JSON`. */
export class TypeMapper {
  readonly #referenced = new Map<string, GraphQLNullableType>()
  readonly #names = new Set(['Query', 'Mutation', 'Subscription', 'JSON', 'String', 'Boolean', 'Float', 'Int', 'ID'])

  output(root: JsonSchema, name: string): GraphQLOutputType {
    return this.#typeOf(root, { name, root, isInput: false }) as GraphQLOutputType
  }

  arguments(root: JsonSchema, name: string): GraphQLFieldConfigArgumentMap {
    return this.#fieldsOf(resolve(root, root), { name, root, isInput: true }) as GraphQLFieldConfigArgumentMap
  }

  #typeOf(schema: JsonSchema, place: Place): GraphQLNullableType {
    if (schema.$ref !== undefined) return this.#referencedBy(schema.$ref, place)
    const options = optionsOf(schema).filter(({ type }) => type !== 'null')
    if (options.length === 1 && options[0] !== schema) return this.#typeOf(options[0]!, place)
    if (options.length !== 1) {
      const [only, ...others] = new Set(options.map(({ type }) => SCALARS[String(type)]))
      return only !== undefined && others.length === 0 ? only : JSON_SCALAR
    }
    if (schema.type === 'object') return this.#objectOf(schema, place)
    if (schema.type !== 'array') return SCALARS[String(schema.type)] ?? JSON_SCALAR
    const items = schema.prefixItems === undefined ? schema.items : { anyOf: schema.prefixItems }
    return new GraphQLList(this.#wrapped(typeof items === 'object' ? (items as JsonSchema) : {}, place, true))
  }

  #referencedBy($ref: string, place: Place): GraphQLNullableType {
    const id = $ref.split('/').at(-1)!
    // Zod refers to a recursive schema without an id by a name that is valid only within one document.
    if (!NAME.test(id)) return JSON_SCALAR
    const name = place.isInput ? `${id}Input` : id
    if (!this.#referenced.has(name)) {
      this.#referenced.set(name, JSON_SCALAR)
      this.#referenced.set(name, this.#typeOf(resolve({ $ref }, place.root), { ...place, name }))
    }
    return this.#referenced.get(name)!
  }

  #objectOf(schema: JsonSchema, place: Place): GraphQLNullableType {
    const keys = Object.keys(schema.properties ?? {})
    const isOpen = typeof schema.additionalProperties === 'object'
    if (keys.length === 0 || isOpen || !keys.every((key) => NAME.test(key))) return JSON_SCALAR
    let { name } = place
    while (this.#names.has(name)) name += '_'
    this.#names.add(name)
    const config = { name, description: schema.description, fields: () => this.#fieldsOf(schema, place) as never }
    return place.isInput ? new GraphQLInputObjectType(config) : new GraphQLObjectType(config)
  }

  #fieldsOf({ properties = {}, required = [] }: JsonSchema, place: Place): object {
    const named = Object.entries(properties as Record<string, JsonSchema>).filter(([key]) => NAME.test(key))
    const fields = named.map(([key, schema]) => {
      const type = this.#wrapped(schema, { ...place, name: place.name + capitalised(key) }, required.includes(key))
      const choices = schema.enum === undefined ? undefined : `One of: ${schema.enum.join(', ')}`
      return [key, { type, description: [schema.description, choices].filter(Boolean).join('. ') || undefined }]
    })
    return Object.fromEntries(fields)
  }

  #wrapped(schema: JsonSchema, place: Place, isRequired: boolean) {
    const type = this.#typeOf(schema, place)
    const isNullable = optionsOf(resolve(schema, place.root)).some((option) => option.type === 'null')
    return isRequired && !isNullable && type !== JSON_SCALAR ? new GraphQLNonNull(type) : type
  }
}

function optionsOf(schema: JsonSchema): JsonSchema[] {
  if (Array.isArray(schema.type)) return schema.type.map((type) => ({ ...schema, type }))
  return (schema.anyOf ?? schema.oneOf)?.flatMap((option) => optionsOf(option as JsonSchema)) ?? [schema]
}

function resolve(schema: JsonSchema, root: JsonSchema): JsonSchema {
  return schema.$ref === undefined ? schema : (root.$defs?.[schema.$ref.split('/').at(-1)!] ?? {})
}

export function capitalised(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1)
}
