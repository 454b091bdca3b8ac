import { GraphQLError, GraphQLList, GraphQLObjectType, GraphQLSchema, type GraphQLFieldConfig } from 'graphql'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { errorBody } from '../../../../base/host/errors.ts'
import type { Caller } from '../../../../base/http/caller.ts'
import { callMethod, type Backend, type Item, type Params } from '../calls.ts'
import { jsonSchemaOf, paramsSchemaOf, rowSchemaOf, type Method } from '../../../../base/http/methods.ts'
import { capitalised, JSON_SCALAR, TypeMapper } from './types.ts'

const MAX_ROWS = 10_000
const MAX_ANSWER_BYTES = 16 * 1024 * 1024

/** The context of one operation. */
export type Operation = {
  caller: Caller
  signal: AbortSignal
  /** What its fields have returned so far. */
  used: { rows: number; bytes: number }
}

type Field = GraphQLFieldConfig<unknown, Operation, Params>

export function createOperation(caller: Caller, signal: AbortSignal): Operation {
  return { caller, signal, used: { rows: 0, bytes: 0 } }
}

export function graphqlError(error: unknown): GraphQLError {
  if (error instanceof GraphQLError) return error
  const { message, ...extensions } = errorBody(error).error
  return new GraphQLError(message, { extensions })
}

/** `pins.add` becomes `pinsAdd`. */
export function fieldNameOf({ name }: Pick<Method, 'name'>): string {
  return name.replace(/\.(\w)/g, (_, first: string) => first.toUpperCase())
}

/** Reads become queries, and writes mutations. Reads that answer with rows, and endless writes, are subscriptions. */
export function createSchema(backend: Backend): GraphQLSchema {
  const types = new TypeMapper()
  const roots: Record<'Query' | 'Mutation' | 'Subscription', Record<string, Field>> = {
    Query: {},
    Mutation: {},
    Subscription: {},
  }
  for (const method of backend.methods.values()) {
    const { route, kind, isWrite } = method
    const { document } = route.answers
    const rows = rowSchemaOf(route)
    if (method.isUpload || (document === undefined && rows === undefined)) continue
    const name = fieldNameOf(method)
    const typeName = capitalised(name)
    const args = types.arguments(paramsSchemaOf(method), `${typeName}Input`)
    const when = route.live?.when
    if (when !== undefined) delete args[when]
    const common = { args, description: route.summary }
    const row = rows && types.output(jsonSchemaOf(rows, 'output'), `${typeName}Row`)
    if (row !== undefined && (!isWrite || route.live !== undefined)) {
      const subscribe: Field['subscribe'] = (_, given, operation) =>
        subscribeTo(backend, method, when === undefined ? given : { ...given, [when]: true }, operation)
      roots.Subscription[name] = { ...common, type: row, subscribe, resolve: (value) => value }
    }
    if (route.live !== undefined && when === undefined) continue
    const single =
      kind === 'document' ? types.output(jsonSchemaOf(document!, 'output'), `${typeName}Result`) : undefined
    roots[isWrite ? 'Mutation' : 'Query'][name] = {
      ...common,
      type: single ?? (kind === 'rows' ? new GraphQLList(row!) : JSON_SCALAR),
      resolve: (_, given, operation) => resolveField(backend, method, given, operation).catch(rethrow),
    }
  }
  const [query, mutation, subscription] = Object.entries(roots).map(
    ([name, fields]) => new GraphQLObjectType({ name, fields }),
  )
  return new GraphQLSchema({ query, mutation, subscription })
}

function rethrow(error: unknown): never {
  throw graphqlError(error)
}

/** Gives a value the form that it would have after travelling as JSON. */
function plain<T>(value: T): T {
  return JSON.parse(JSON.stringify(value))
}

async function resolveField(backend: Backend, method: Method, given: Params, operation: Operation): Promise<unknown> {
  const { used } = operation
  const counted = (value: unknown): unknown => {
    const text = JSON.stringify(value)
    used.bytes += text.length
    // A write must run to its end and report its outcome.
    if (!method.isWrite && (used.rows > MAX_ROWS || used.bytes > MAX_ANSWER_BYTES)) throw tooMuch()
    return JSON.parse(text)
  }
  backend.count('graphql')
  const answer = await callMethod(backend, method, plain(given), { caller: operation.caller, controller: operation })
  if ('document' in answer) return counted(answer.document)
  const all: unknown[] = []
  for await (const row of rowsIn(answer.items)) {
    used.rows++
    all.push(counted(row))
    if (all.length >= 2 * MAX_ROWS) all.splice(0, MAX_ROWS)
  }
  return all.slice(-MAX_ROWS)
}

function tooMuch(): CodedError {
  const message = `the answer is over the limit of ${MAX_ROWS} rows or ${MAX_ANSWER_BYTES} bytes`
  return new CodedError('E_GRAPHQL_LIMIT', message, { hint: 'ask for less, or read the rows with a subscription' })
}

async function* rowsIn(items: AsyncIterable<Item>): AsyncGenerator<unknown> {
  for await (const item of items) if ('rows' in item) yield* item.rows
}

/** The result is not a generator, because `return` must also interrupt a stream that waits for its next row. */
function subscribeTo(backend: Backend, method: Method, given: Params, operation: Operation): AsyncIterable<unknown> {
  const stop = new AbortController()
  async function* read(): AsyncGenerator<unknown> {
    const signal = anySignal([stop.signal, operation.signal])
    try {
      backend.count('graphql')
      const answer = await callMethod(backend, method, plain(given), {
        caller: operation.caller,
        controller: { signal },
      })
      if ('document' in answer) yield plain(answer.document)
      else for await (const row of rowsIn(answer.items)) yield plain(row)
    } catch (error) {
      if (!signal.aborted) rethrow(error)
    }
  }
  const rows = read()
  const end = (): Promise<IteratorResult<unknown>> => {
    stop.abort(new CodedError('E_CLIENT_GONE', 'the client has ended the subscription'))
    return rows.return(undefined).catch(() => ({ done: true, value: undefined }))
  }
  return { [Symbol.asyncIterator]: () => ({ next: () => rows.next(), return: end }) }
}
