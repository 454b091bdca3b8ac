import { z } from 'zod'
import { pathParameters } from './path-template.ts'
import { kindOfParam } from './query-text.ts'
import { BYTES_TYPE, JSON_TYPE, NDJSON_TYPE, type Route } from './route.ts'
import { errorDetails } from './shapes.ts'

type Json = Record<string, unknown>

const ERROR_SCHEMA = z
  .object({
    error: z.object({
      code: z.string().describe('A stable code for programs to check'),
      message: z.string(),
      hint: z.string().optional().describe('What to do'),
      details: errorDetails.optional(),
    }),
  })
  .meta({ id: 'Error' })

/** Returns the OpenAPI 3.1 document of the routes. */
export function describeApi(routes: readonly Route[], version: string): Json {
  const schemas = new Schemas()
  const paths: Record<string, Json> = {}
  for (const route of routes)
    (paths[route.path.replace('*', '{rest}')] ??= {})[route.method.toLowerCase()] = describeRoute(route, schemas)
  return {
    openapi: '3.1.0',
    info: { title: 'Kairos node', version, license: { name: 'Apache-2.0 OR MIT' } },
    paths,
    components: {
      securitySchemes: {
        token: { type: 'http', scheme: 'bearer', description: 'The content of `api.token`, or a capability token.' },
      },
      schemas: schemas.named,
    },
  }
}

/** Converts schemas to JSON Schema. A schema with an id appears once, under `components`. */
class Schemas {
  readonly named: Record<string, unknown> = {}

  /** Requests are strict: unknown keys are refused. */
  ofInput(schema: z.ZodType): Json {
    return this.#describe(z.toJSONSchema(schema, { io: 'input' }))
  }

  /** Answers are open, because a later release may add keys. */
  ofAnswer(schema: z.ZodType): Json {
    return this.#describe(
      z.toJSONSchema(schema, {
        io: 'output',
        override: ({ jsonSchema }) => {
          if (jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties
          if (jsonSchema.prefixItems !== undefined) asList(jsonSchema)
        },
      }),
    )
  }

  #describe(schema: Json): Json {
    const text = JSON.stringify(schema).replaceAll('"#/$defs/', '"#/components/schemas/')
    const { $schema: _, $defs = {}, ...own } = JSON.parse(text) as Json
    for (const [name, { id: __, ...inner }] of Object.entries($defs as Record<string, Json>)) this.named[name] = inner
    return own
  }
}

/** Most client generators do not support tuples. All of ours are pairs of numbers, so a list describes them. */
function asList(schema: z.core.JSONSchema.BaseSchema): void {
  const items = schema.prefixItems ?? []
  delete schema.prefixItems
  Object.assign(schema, { items: items[0], minItems: items.length, maxItems: items.length })
}

function describeRoute(route: Route, schemas: Schemas): Json {
  const { method, path, policy, summary, accepts } = route
  const takesJson = accepts.includes(JSON_TYPE)
  const parameters = takesJson && pathParameters(path).length === 0 ? undefined : parametersOf(route, schemas)
  const words = path.replace('/*', '').replace(/\{(\w+)\}/g, 'by/$1')
  return {
    operationId: `${method.toLowerCase()}${words.replace(/[/.]+(\w)/g, (_, first: string) => first.toUpperCase())}`,
    summary,
    'x-kairos-policy': policy,
    ...(route.action !== undefined && { 'x-kairos-action': route.action }),
    security: policy === 'none' ? [] : [{ token: [] }],
    ...(parameters && { parameters: takesJson ? parameters.filter((one) => one['in'] === 'path') : parameters }),
    ...(accepts.length === 0 ? {} : { requestBody: { required: true, content: bodyOf(route, schemas) } }),
    responses: {
      ...(route.answers.upgrade === undefined
        ? { 200: { description: summary, content: answersOf(route, schemas) } }
        : { 101: { description: `The connection switches to ${route.answers.upgrade}.` } }),
      default: {
        description: 'Refused or failed.',
        content: { [JSON_TYPE]: { schema: schemas.ofAnswer(ERROR_SCHEMA) } },
      },
    },
  }
}

function bodyOf(route: Route, schemas: Schemas): Json {
  return Object.fromEntries(
    route.accepts.map((type) => [type, { schema: type === JSON_TYPE ? jsonBodyOf(route, schemas) : BYTES }]),
  )
}

/** The body holds all parameters but those in the path. */
function jsonBodyOf({ params, path }: Route, schemas: Schemas): Json {
  const schema = schemas.ofInput(params) as { properties: Json; required?: string[] }
  for (const name of pathParameters(path)) {
    delete schema.properties[name]
    schema.required = (schema.required ?? []).filter((other) => other !== name)
  }
  return schema
}

const BYTES = { type: 'string', contentMediaType: BYTES_TYPE }

function answersOf({ answers: { document, rows, bytes = [] } }: Route, schemas: Schemas): Json {
  const text = { type: 'string' }
  const isText = (type: string) => type.startsWith('text/')
  return {
    ...(document === undefined ? {} : { [JSON_TYPE]: { schema: schemas.ofAnswer(document) } }),
    ...(rows === undefined ? {} : { [NDJSON_TYPE]: { schema: linesOf(rows, schemas) } }),
    ...Object.fromEntries(bytes.map((type) => [type, { schema: isText(type) ? text : BYTES }])),
  }
}

/** OpenAPI 3.1 cannot describe a stream of documents, so it is described as text with a schema for each line. */
function linesOf(rows: z.ZodType, schemas: Schemas): Json {
  return {
    type: 'string',
    description: 'One JSON document per line; the last one may be an error alone.',
    contentMediaType: JSON_TYPE,
    contentSchema: schemas.ofAnswer(rows),
  }
}

/** Describes parameters as `queryOf` writes them and `readQuery` reads them. */
function parametersOf({ params, path, repeatsLists }: Route, schemas: Schemas): Json[] {
  const { properties = {}, required = [] } = schemas.ofInput(params) as {
    properties?: Record<string, Json>
    required?: string[]
  }
  return Object.entries(properties).map(([name, { description, ...schema }]) => {
    const kind = kindOfParam(params.shape[name])
    const isInPath = pathParameters(path).includes(name)
    return {
      name,
      in: isInPath ? 'path' : 'query',
      required: isInPath || required.includes(name),
      ...(description === undefined ? {} : { description }),
      ...(kind === 'list' && !isInPath ? { style: 'form', explode: repeatsLists === true } : {}),
      ...(kind === 'object' ? { content: { [JSON_TYPE]: { schema } } } : { schema }),
    }
  })
}
