import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count, stale, staleMark } from '../../../base/http/shapes.ts'
import { compatibility, MAX_BINDINGS_AT_ONCE, NAME } from './commands.ts'

const name = z.string().regex(NAME, 'must be 1 to 64 of a-z, 0-9, ".", "_" and "-"').describe('The name of the schema')
const target = z.string().max(256).describe('kv:PREFIX, reg:PREFIX or topic:PREFIX')
const version = z.string().max(64).exactOptional().describe('A number or a CID; the default is the newest version')
const schema = z.union([z.boolean(), z.record(z.string(), z.unknown())]).describe('A JSON Schema, 2020-12 or draft-07')
const mode = compatibility.exactOptional().describe('The default is the last mode of this schema, or backward')

const schemaRow = z
  .object({
    name: z.string(),
    version: count.describe('The number of the newest version'),
    cid: z.string().describe('The CID of the newest version'),
    compatibility,
    versions: z.array(z.string()).describe('The CIDs of the newest 50 versions, oldest first'),
    bindings: z.array(z.string()),
  })
  .meta({ id: 'SchemaRow' })
export type SchemaRow = z.output<typeof schemaRow>
export type Compatibility = z.output<typeof compatibility>

const verdict = z.object({ ok: z.boolean(), problem: z.string().exactOptional(), stale: staleMark })
const named = (params: { name: string }): string[] => [params.name]

/** A binding can block writes, so it also needs the right to write under its prefix. */
function needsOf(schemaName: string, targets: readonly string[]) {
  const actionOf = (one: string): string =>
    one.startsWith('topic:') ? 'topic.pub' : one.startsWith('reg:') ? 'reg.write' : 'kv.write'
  const prefixOf = (one: string): string => one.slice(one.indexOf(':') + 1).replace(/>$/, '')
  return [schemaName, ...targets.map((one) => ({ action: actionOf(one), resource: { prefix: prefixOf(one) } }))]
}

export const listSchemas = defineRoute({
  method: 'GET',
  path: '/api/v1/schemas',
  policy: 'read',
  action: 'schema.read',
  resources: () => [],
  peers: { from: 'cell' },
  summary: 'Lists the schemas of the cell with their versions and bindings.',
  params: z.strictObject({ stale }),
  answers: { document: z.object({ schemas: z.array(schemaRow), stale: staleMark }) },
})

export const getSchema = defineRoute({
  method: 'GET',
  path: '/api/v1/schemas/get',
  policy: 'read',
  action: 'schema.read',
  resources: named,
  summary: 'Returns one version of a schema.',
  params: z.strictObject({ name, at: version, stale }),
  answers: { document: z.object({ name: z.string(), cid: z.string(), schema, stale: staleMark }) },
})

export const addSchema = defineRoute({
  method: 'POST',
  path: '/api/v1/schemas/add',
  policy: 'admin',
  action: 'schema.write',
  resources: (params) => needsOf(params.name, params.bind ?? []),
  summary: 'Adds a schema, or a new version that is compatible with the earlier ones.',
  params: z.strictObject({
    name,
    schema,
    compatibility: mode,
    bind: z.array(target).max(MAX_BINDINGS_AT_ONCE).exactOptional(),
  }),
  answers: { document: schemaRow },
})

export const checkAgainstSchema = defineRoute({
  method: 'POST',
  path: '/api/v1/schemas/check',
  policy: 'read',
  action: 'schema.read',
  resources: named,
  summary: 'Checks a value against a schema.',
  params: z.strictObject({ name, value: z.string().describe('The value, as JSON text'), at: version, stale }),
  answers: { document: verdict },
})

export const reviewSchema = defineRoute({
  method: 'POST',
  path: '/api/v1/schemas/compatible',
  policy: 'read',
  action: 'schema.read',
  resources: named,
  summary: 'Checks whether a schema could be added as the next version, without adding it.',
  params: z.strictObject({ name, schema, compatibility: mode, stale }),
  answers: { document: verdict },
})

export const bindSchema = defineRoute({
  method: 'POST',
  path: '/api/v1/schemas/bind',
  policy: 'admin',
  action: 'schema.write',
  resources: (params) => needsOf(params.name, [params.target]),
  summary: 'Requires that future values under a prefix match a schema.',
  params: z.strictObject({ name, target }),
  answers: { document: schemaRow },
})

export const unbindSchema = defineRoute({
  method: 'POST',
  path: '/api/v1/schemas/unbind',
  policy: 'admin',
  action: 'schema.write',
  resources: named,
  summary: 'Stops checking the values under a prefix.',
  params: z.strictObject({ name, target }),
  answers: { document: schemaRow },
})

export const removeSchema = defineRoute({
  method: 'POST',
  path: '/api/v1/schemas/rm',
  policy: 'admin',
  action: 'schema.write',
  resources: named,
  summary: 'Removes a schema that is not bound, with all its versions.',
  params: z.strictObject({ name }),
  answers: { document: schemaRow },
})
