import {
  GraphQLError,
  Kind,
  parse,
  validate,
  type DocumentNode,
  type FragmentDefinitionNode,
  type GraphQLSchema,
  type SelectionSetNode,
} from 'graphql'
import { BoundedMap } from '../../../../../protocols/shared/bounded.ts'

const MAX_BYTES = 16_384
const MAX_FIELDS = 200
const MAX_DEPTH = 10
/** The usual introspection query is deeper and larger than the limits, but it calls no route. */
const MAX_INTROSPECTION_DEPTH = 20
const INTROSPECTION_COST = 0.25
/** An alias can repeat a list of all types, so it costs more. */
const INTROSPECTION_ALIAS_COST = 20
/** The parser recurses for each bracket, so their nesting is bounded before it runs. */
const MAX_NESTING = 64
const MAX_CACHED = 128

/** Parses and validates documents. Validation takes quadratic time, so the limits are checked first and results are cached. */
export class Documents {
  readonly #schema: GraphQLSchema
  readonly #valid = new BoundedMap<string, DocumentNode>(MAX_CACHED)

  constructor(schema: GraphQLSchema) {
    this.#schema = schema
  }

  read(text: string): DocumentNode | readonly GraphQLError[] {
    const known = this.#valid.get(text)
    if (known !== undefined) return known
    try {
      const document = parseWithinLimits(text)
      const errors = validate(this.#schema, document, undefined, { maxErrors: 10 })
      if (errors.length > 0) return errors
      this.#valid.set(text, document)
      return document
    } catch (error) {
      if (error instanceof GraphQLError) return [error]
      throw error
    }
  }
}

/** @throws {GraphQLError} */
export function parseWithinLimits(text: string): DocumentNode {
  if (Buffer.byteLength(text) > MAX_BYTES) throw overLimit(`${MAX_BYTES} bytes`)
  checkNesting(text)
  const document = parse(text)
  const fragments = new Map<string, FragmentDefinitionNode>()
  for (const one of document.definitions) if (one.kind === Kind.FRAGMENT_DEFINITION) fragments.set(one.name.value, one)
  const counter = new FieldCounter(fragments)
  for (const one of document.definitions) if (one.kind === Kind.OPERATION_DEFINITION) counter.add(one.selectionSet)
  // A fragment that no operation uses is validated too.
  for (const one of document.definitions)
    if (one.kind === Kind.FRAGMENT_DEFINITION && !counter.used.has(one)) counter.add(one.selectionSet)
  return document
}

/** Matches a string, a comment or a bracket. */
const TOKEN = /"""(?:\\"""|[^])*?(?:"""|$)|"(?:\\.|[^"\\\n\r])*"?|#[^\n\r]*|[[\]{}]/g

function checkNesting(text: string): void {
  let depth = 0
  for (const [token] of text.matchAll(TOKEN)) {
    if (token === ']' || token === '}') depth = Math.max(0, depth - 1)
    else if ((token === '[' || token === '{') && ++depth > MAX_NESTING)
      throw overLimit(`depth ${MAX_DEPTH} for fields, and ${MAX_NESTING} nested brackets`)
  }
}

/** Counts fields with all fragments expanded. Every step has a cost, so a cycle of fragments also reaches the limit. */
class FieldCounter {
  readonly used = new Set<FragmentDefinitionNode>()
  readonly #fragments: ReadonlyMap<string, FragmentDefinitionNode>
  #cost = 0

  constructor(fragments: ReadonlyMap<string, FragmentDefinitionNode>) {
    this.#fragments = fragments
  }

  add({ selections }: SelectionSetNode, depth = 1, isIntrospection = false): void {
    for (const selection of selections) {
      if (selection.kind === Kind.FIELD) {
        const isInside = isIntrospection || selection.name.value === '__schema' || selection.name.value === '__type'
        const maxDepth = isInside ? MAX_INTROSPECTION_DEPTH : MAX_DEPTH
        if (depth > maxDepth) throw overLimit(`depth ${maxDepth}`)
        this.#charge(!isInside ? 1 : selection.alias === undefined ? INTROSPECTION_COST : INTROSPECTION_ALIAS_COST)
        if (selection.selectionSet !== undefined) this.add(selection.selectionSet, depth + 1, isInside)
        continue
      }
      this.#charge(INTROSPECTION_COST)
      const fragment = selection.kind === Kind.FRAGMENT_SPREAD ? this.#fragments.get(selection.name.value) : selection
      if (fragment?.kind === Kind.FRAGMENT_DEFINITION) this.used.add(fragment)
      if (fragment !== undefined) this.add(fragment.selectionSet, depth, isIntrospection)
    }
  }

  #charge(cost: number): void {
    this.#cost += cost
    if (this.#cost > MAX_FIELDS) throw overLimit(`${MAX_FIELDS} fields, counted with its fragments expanded`)
  }
}

function overLimit(limit: string): GraphQLError {
  return new GraphQLError(`the document is over the limit of ${limit}`, { extensions: { code: 'E_GRAPHQL_LIMIT' } })
}
