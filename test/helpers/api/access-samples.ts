import { z } from 'zod'
import type { Route } from '../../../node/base/http/route.ts'

/** Valid parameters, by `METHOD path`, for the routes whose schema is too particular for `sampleOf` to satisfy. */
const SAMPLES: Record<string, object> = {
  'POST /api/v1/names/keep': { name: 'site', keep: '5' },
  'GET /api/v1/names/resolve': { path: '@site' },
  'POST /api/v1/time/stamp': { sha256: 'a'.repeat(64) },
  'GET /api/v1/query': { what: 'status' },
  'GET /api/v1/recovery/request': { words: 'one-two-three-four-five' },
  'GET /api/v1/kv/get': { key: 'a' },
  'GET /api/v1/kv/watch': { key: 'a' },
  'POST /api/v1/kv/put': { key: 'a', value: 'a' },
  'POST /api/v1/kv/delete': { key: 'a' },
  'POST /api/v1/shared-pins': { cid: 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e', share: ['mesh'] },
  'POST /api/v1/tally/open': { name: 'a', counters: ['a'], trustees: ['a'] },
  'POST /api/v1/reminders/add': { glyph: 'a', at: '07:00', zone: 'UTC' },
  // The node refuses this token before it contacts any hub.
  'POST /api/v1/models/pull': { source: 'a', token: 'not a token' },
  'POST /api/v1/models/quantize': { model: 'a', type: 'Q8_0' },
  'POST /api/v1/models/chat': { model: 'a', prompt: 'a' },
  'POST /api/v1/models/run': { model: 'a', prompt: 'a' },
}

/** The routes that the dispatcher lets anybody call, each with what protects it instead. */
export const PUBLIC_ROUTES: Record<string, string> = {
  '/': 'the page holds no data',
  '/page/*': 'the page holds no data',
  '/healthz': 'it reveals nothing',
  '/witness/add-checkpoint': 'checkpoints are signed',
  '/witness/logs/*': 'checkpoints are public',
  '/api/v1/ws': 'a transport, which the table tests',
  '/api/v1/graphql': 'a transport, which the table tests',
  '/api/v1/graphql/ws': 'a transport, which the table tests',
  '/version': 'it reveals nothing',
  '/health': 'it reveals only whether the cell works, as in etcd',
  '/v3/*': 'its handler checks the token or certificate, as gRPC does',
  '/ping': 'it reveals nothing',
  '/write': 'its handler checks the signal’s secret or the token',
  '/api/v2/write': 'its handler checks the signal’s secret or the token',
}

const TEXTS = ['a', '1', '/a', 'YQ==', 'kv:a', 'a#1', 'a'.repeat(16), 'a'.repeat(32)]

export const nameOf = ({ method, path }: Route): string => `${method} ${path}`

/** @returns undefined if the route needs an entry in `SAMPLES` */
export function sampleOf(route: Route): object | undefined {
  const schema = z.toJSONSchema(route.params, { io: 'input', unrepresentable: 'any' })
  const sample = SAMPLES[nameOf(route)] ?? valueOf(schema, schema)
  return route.params.safeParse(sample).success ? sample : undefined
}

function valueOf(schema, root) {
  if (schema.$ref !== undefined) return valueOf(root.$defs[schema.$ref.split('/').at(-1)], root)
  const [option] = schema.anyOf ?? schema.oneOf ?? []
  if (option !== undefined) return valueOf(option, root)
  if (schema.const !== undefined || schema.enum !== undefined) return schema.const ?? schema.enum[0]
  switch (schema.type) {
    case 'object':
      return Object.fromEntries((schema.required ?? []).map((key) => [key, valueOf(schema.properties[key], root)]))
    case 'array':
      return (schema.prefixItems ?? Array(schema.minItems || 1).fill(schema.items)).map((item) => valueOf(item, root))
    case 'integer':
    case 'number':
      return Math.min(Math.max(1, schema.minimum ?? 1), schema.maximum ?? Infinity)
    case 'boolean':
      return false
    default:
      if (schema.format === 'date-time') return '2030-01-01T00:00:00Z'
      return TEXTS.map((text) => text.padEnd(schema.minLength ?? 0, 'a')).find((text) =>
        new RegExp(schema.pattern ?? '').test(text),
      )
  }
}
