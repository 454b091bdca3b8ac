import { z } from 'zod'
import { BYTES_TYPE, EVENTS_TYPE, JSON_TYPE, type Route } from './route.ts'

const PREFIX = '/api/v1/'
/** These routes make sense only over HTTP: they set cookies, describe HTTP, or are transports themselves. */
const HTTP_ONLY = /^(page\/|openapi\.json$|graphql$)/

/** What a method answers. With `either`, its parameters decide between a document and rows. */
export type Kind = 'document' | 'rows' | 'bytes' | 'either'

/** A route as JSON-RPC, GraphQL, MCP and the client see it. */
export interface Method {
  name: string
  route: Route
  kind: Kind
  /** A write is never repeated. */
  isWrite: boolean
  /** The method takes its upload in the parameters `body` and `bodyType`. */
  isUpload: boolean
}

const nodeEvent = z
  .object({ cursor: z.number(), time: z.number(), type: z.string(), data: z.record(z.string(), z.unknown()) })
  .meta({ id: 'NodeEvent' })

/** @throws {RangeError} if two routes get the same name */
export function methodsOf(routes: readonly Route[]): Map<string, Method> {
  const offered = routes.filter(isOffered)
  const methods = new Map<string, Method>()
  for (const route of offered) {
    const name = nameOf(route, offered)
    const other = methods.get(name)?.route
    if (other !== undefined) throw new RangeError(`${other.path} and ${route.path} are both called ${name}`)
    const isUpload = route.accepts.length > 0 && !route.accepts.includes(JSON_TYPE)
    methods.set(name, { name, route, kind: kindOf(route), isWrite: route.method !== 'GET', isUpload })
  }
  return methods
}

function isOffered({ path, answers }: Route): boolean {
  return path.startsWith(PREFIX) && !HTTP_ONLY.test(path.slice(PREFIX.length)) && answers.upgrade === undefined
}

/** The rule is explained in docs/extras/programs.md, "Methods". */
function nameOf({ method, path }: Route, all: readonly Route[]): string {
  const segments = path.slice(PREFIX.length).split('/')
  const words = segments.filter((segment) => !isParameter(segment))
  const isBesideGet = method === 'POST' && all.some((other) => other.method === 'GET' && other.path === path)
  if (isParameter(segments.at(-1)!) || isBesideGet || (method !== 'GET' && method !== 'POST'))
    words.push(method.toLowerCase())
  return words.map((word) => word.replace(/\W+(\w)/g, (_, first: string) => first.toUpperCase())).join('.')
}

function isParameter(segment: string): boolean {
  return segment.startsWith('{') || segment === '*'
}

function kindOf(route: Route): Kind {
  const hasRows = rowSchemaOf(route) !== undefined
  if (route.answers.document !== undefined) return hasRows || route.answers.bytes !== undefined ? 'either' : 'document'
  return hasRows ? 'rows' : 'bytes'
}

/** Server-sent events count as rows. */
export function rowSchemaOf({ answers }: Route): z.ZodType | undefined {
  return answers.rows ?? (answers.bytes?.includes(EVENTS_TYPE) ? nodeEvent : undefined)
}

export function isEndless({ live }: Route, params: Record<string, unknown>): boolean {
  return live !== undefined && (live.when === undefined || params[live.when] === true)
}

export type JsonSchema = z.core.JSONSchema.JSONSchema

export function jsonSchemaOf(schema: z.ZodType, io: 'input' | 'output'): JsonSchema {
  const { $schema: _, ...described } = z.toJSONSchema(schema, { io, unrepresentable: 'any' })
  return described
}

export function paramsSchemaOf({ route, isUpload }: Method): JsonSchema {
  const schema = jsonSchemaOf(route.params, 'input')
  if (!isUpload) return schema
  const upload: JsonSchema['properties'] = {
    body: {
      type: 'string',
      contentEncoding: 'base64',
      contentMediaType: 'application/octet-stream',
      description: 'The bytes to upload',
    },
    bodyType: { type: 'string', enum: [...route.accepts], default: route.accepts[0] ?? BYTES_TYPE },
  }
  return { ...schema, properties: { ...schema.properties, ...upload }, required: [...(schema.required ?? []), 'body'] }
}
