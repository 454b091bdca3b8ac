import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, stale, staleMark } from '../../../base/http/shapes.ts'
import { gateSignal } from '../../sensing/gates/index.ts'
import { CPU_MS, MAX_ASSETS, MAX_CPU_MS } from './limits.ts'

const name = z
  .string()
  .regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, 'must be up to 63 lower-case letters, digits and inner hyphens')
  .describe('The name of the function')
const key = z
  .string()
  .regex(/^(?!call$|__proto__$)[A-Za-z_]\w{0,63}$/, 'must be letters, digits and underscores, and not "call"')
const allow = z.array(z.string().min(1).max(600)).max(32)
const assetFiles = z
  .record(
    z.string().regex(/^[^/].{0,1023}$/s, 'must be a relative path'),
    z.union([z.strictObject({ text: z.string() }), z.strictObject({ base64: z.base64() })]),
  )
  .refine((files) => Object.keys(files).length <= MAX_ASSETS, `must have at most ${MAX_ASSETS} files`)
export type AssetFiles = z.output<typeof assetFiles>

const versionRow = z
  .object({
    name: z.string(),
    version: count,
    code: z.string().describe('The CID of the packed script'),
    time: isoTime,
    by: z.string().describe('Who deployed it'),
    from: count.nullable().describe('The version to which it has rolled back'),
    allow: z.array(z.string()),
    env: z.array(z.string()).describe('The names of its variables'),
    secrets: z.array(z.string()).describe('The names of its secrets'),
    kv: z.record(z.string(), z.string()).exactOptional().describe('The prefixes of its namespaces'),
    cpuMs: count.exactOptional().describe('The processor time of a request, if it was raised'),
    whenLocked: gateSignal.exactOptional(),
    suspension: z.string().nullable().describe('Why it is not served'),
  })
  .meta({ id: 'FunctionVersion' })
export type VersionRow = z.output<typeof versionRow>

const named = { resources: (params: { name: string }) => [params.name] }
const reading = { method: 'GET', policy: 'read', action: 'function.read', ...named } as const
const changing = { method: 'POST', policy: 'admin', action: 'function.deploy', subject: ['name'], ...named } as const

export const deployFunction = defineRoute({
  ...changing,
  maxBodyBytes: 10_485_760,
  path: '/api/v1/functions/deploy',
  summary: 'Publishes a new version of a function. The caller must hold every right that the version has.',
  params: z.strictObject({
    name,
    script: z
      .strictObject({ main: z.string().max(256), files: z.record(z.string().max(1024), z.string()) })
      .describe('JavaScript modules by name, and the name of the one whose default export has `fetch`'),
    assets: assetFiles
      .nullable()
      .exactOptional()
      .describe('Static files by path, which replace the earlier ones; null removes them'),
    allow: allow.exactOptional().describe('Its rights; by default those of the current version'),
    env: z.record(key, z.string().max(16_384)).exactOptional().describe('Variables to add or replace'),
    secrets: z.record(key, z.string().min(1).max(16_384)).exactOptional().describe('Secrets to add or replace'),
    kv: z
      .record(key, z.string().min(1).max(256))
      .exactOptional()
      .describe('Namespaces of Workers KV to add or replace, each with the prefix of its keys'),
    cpuMs: z
      .int()
      .min(CPU_MS)
      .max(MAX_CPU_MS)
      .exactOptional()
      .describe('The processor time of a request; by default that of the current version'),
    whenLocked: gateSignal
      .nullable()
      .exactOptional()
      .describe('Serve it only during a lock of this signal, or of `clocks`; null removes the gate'),
    unset: z.array(key).max(64).exactOptional().describe('Variables, secrets and namespaces to remove'),
  }),
  answers: { document: versionRow },
})

export const rollBackFunction = defineRoute({
  ...changing,
  path: '/api/v1/functions/rollback',
  summary: 'Publishes an earlier version again, with its rights, variables and secrets.',
  params: z.strictObject({
    name,
    version: z.int().min(1).exactOptional().describe('The version; by default the one before the current one'),
  }),
  answers: { document: versionRow },
})

export const removeFunction = defineRoute({
  ...changing,
  path: '/api/v1/functions/remove',
  summary: 'Removes a function with all its versions and secrets.',
  params: z.strictObject({ name }),
  answers: { document: z.object({ name: z.string(), versions: count }) },
})

export const trySkill = defineRoute({
  ...changing,
  resources: () => [],
  subject: [],
  isUnnoted: true,
  maxBodyBytes: 2_097_152,
  path: '/api/v1/functions/try',
  summary:
    'Uses a skill as a function would, for `function dev`. Without rights, it only reads what the caller may read.',
  params: z.strictObject({ allow, skill: z.string().max(128), params: z.record(z.string(), z.unknown()) }),
  answers: { document: z.object({ value: z.unknown() }) },
})

export const listFunctions = defineRoute({
  ...reading,
  resources: () => [],
  path: '/api/v1/functions',
  peers: { from: 'cell' },
  summary: 'The current version of each function.',
  params: z.strictObject({ stale }),
  answers: { document: z.object({ functions: z.array(versionRow), stale: staleMark }) },
})

export const showFunctionHistory = defineRoute({
  ...reading,
  path: '/api/v1/functions/history',
  peers: { from: 'cell' },
  summary: 'The last ten versions of a function, the newest first.',
  params: z.strictObject({ name, stale }),
  answers: { document: z.object({ versions: z.array(versionRow), stale: staleMark }) },
})

export const showFunctionUrl = defineRoute({
  ...reading,
  path: '/api/v1/functions/url',
  summary: 'The address under which this node serves a function.',
  params: z.strictObject({ name, stale }),
  answers: {
    document: z.object({
      url: z.string(),
      isLasting: z.boolean().describe('False without gateway.port: the port then changes when the node restarts'),
      stale: staleMark,
    }),
  },
})

export const readFunctionLogs = defineRoute({
  ...reading,
  path: '/api/v1/functions/logs',
  summary: 'The last lines that a function has logged on this node.',
  params: z.strictObject({ name, after: count.default(0).describe('Only lines with a higher cursor') }),
  answers: { document: z.object({ lines: z.array(z.object({ cursor: count, time: isoTime, text: z.string() })) }) },
})
