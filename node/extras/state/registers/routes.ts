import { z } from 'zod'
import { MAX_CELLS, MAX_LINKED_KEYS, MAX_WEIGHT, RULES, SPACE_NAME } from '../../../../protocols/registers/index.ts'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, lineOfText, nothing } from '../../../base/http/shapes.ts'
import { shareParam, shareRights } from '../../../mesh/shares/index.ts'

const key = lineOfText(340).describe('SPACE/KEY')
const prefix = lineOfText(340).describe('SPACE, or SPACE/PREFIX')
const label = z
  .string()
  .regex(/^[a-z0-9._~-]{1,77}$/, 'must be the name of a space, without a key')
  .describe('NAME, or NAME~ID')
const value = z
  .string()
  .refine((text) => text.isWellFormed(), 'holds half of a surrogate pair')
  .describe('Text of at most 64 KiB')
const was = z
  .string()
  .max(64)
  .exactOptional()
  .describe('Write only if the register still has this version on this node')

const spaceDocument = z
  .object({
    name: z.string().describe('NAME, or NAME~ID if another space of this node has the same name'),
    id: z.string(),
    writers: z.array(z.string()).describe('The cells that may write'),
    isWritable: z.boolean().describe('Whether this node may write'),
    keys: count.describe('Deleted keys count too'),
    deletedKeys: count.describe('How many of the keys are deleted'),
    bytes: count,
    digest: z.string().describe('Equal on nodes that hold the same entries'),
  })
  .meta({ id: 'Space' })
export type SpaceDocument = z.output<typeof spaceDocument>

const registerValue = z.object({
  id: z.string(),
  value: z.string().nullable().describe('Null for a deletion'),
  writer: z.string().describe('The name of the node, or its peer id if this node has not met it'),
  peerId: z.string(),
  counter: count,
  time: isoTime,
  weight: count,
  rule: z.enum(RULES).nullable().describe('The rule, if the writer observed the register'),
})

const registerDocument = z
  .object({
    key: z.string(),
    version: z.string().describe('For `was`; it is `none` if the register was never written'),
    values: z.array(registerValue).describe('The latest first. There are several after concurrent writes.'),
    entangled: z.array(z.string()).describe('The other keys that are written with this one'),
  })
  .meta({ id: 'Register' })
export type RegisterDocument = z.output<typeof registerDocument>

const watchRow = z.discriminatedUnion('type', [
  registerDocument.extend({ type: z.enum(['present', 'change']) }),
  z.object({ type: z.literal('ready').describe('All registers that were present have been sent') }),
])
export type WatchRow = z.output<typeof watchRow>

export const listSpaces = defineRoute({
  method: 'GET',
  path: '/api/v1/spaces',
  policy: 'read',
  action: 'reg.read',
  resources: () => [],
  summary: 'Lists the spaces of registers that this node holds.',
  params: nothing,
  answers: { document: z.object({ spaces: z.array(spaceDocument) }) },
})

export const createSpace = defineRoute({
  method: 'POST',
  path: '/api/v1/spaces/create',
  policy: 'admin',
  action: 'reg.write',
  resources: (params) => [{ prefix: `${params.name}/` }, ...shareRights(params)],
  summary: 'Creates a space that only its writers may read, unless it is shared.',
  params: z.strictObject({
    name: z
      .string()
      .regex(SPACE_NAME, 'must be 1 to 64 of a-z, 0-9, ".", "_" and "-"')
      .describe('The name of the space'),
    writers: z
      .array(z.string().max(32))
      .min(1)
      .max(MAX_CELLS)
      .exactOptional()
      .describe('The cells that may write; the default is this node’s cell'),
    share: shareParam,
  }),
  answers: { document: spaceDocument },
})

export const changeSpace = defineRoute({
  method: 'POST',
  path: '/api/v1/spaces/set',
  policy: 'admin',
  action: 'reg.write',
  resources: (params) => [{ prefix: `${params.name}/` }, ...shareRights(params)],
  summary: 'Sets the cells that may read a space besides its writers.',
  params: z.strictObject({ name: label, share: shareParam.unwrap().describe(shareParam.description!) }),
  answers: { document: spaceDocument.extend({ audience: z.array(z.string()) }) },
})

export const removeSpace = defineRoute({
  method: 'POST',
  path: '/api/v1/spaces/rm',
  policy: 'admin',
  action: 'reg.write',
  resources: ({ name }) => [{ prefix: `${name}/` }],
  summary: 'Removes a space and its registers from every node.',
  params: z.strictObject({
    name: label,
    force: z.boolean().exactOptional().describe('Remove the space even if it holds values'),
  }),
  answers: { document: spaceDocument },
})

export const getRegister = defineRoute({
  method: 'GET',
  path: '/api/v1/registers/get',
  policy: 'read',
  action: 'reg.read',
  resources: (params) => [params.key],
  summary: 'Returns all values of a register that this node knows. Reading never resolves them.',
  params: z.strictObject({ key }),
  answers: { document: registerDocument },
})

export const listRegisters = defineRoute({
  method: 'GET',
  path: '/api/v1/registers/list',
  policy: 'read',
  action: 'reg.read',
  resources: () => [],
  summary: 'Lists the registers under a prefix, in the order of their keys.',
  params: z.strictObject({
    prefix,
    conflicts: z.boolean().exactOptional().describe('List only registers that have several values'),
    after: key.exactOptional().describe('Continue after this key'),
    limit: z.number().int().min(1).exactOptional().describe('List at most this many'),
  }),
  answers: { rows: registerDocument },
})

export const watchRegisters = defineRoute({
  method: 'GET',
  path: '/api/v1/registers/watch',
  policy: 'read',
  action: 'reg.read',
  resources: () => [],
  live: { isMarker: (row: WatchRow) => row.type === 'ready', resume: () => ({}) },
  summary: 'Streams the registers under a prefix, and then each change.',
  params: z.strictObject({ prefix }),
  answers: { rows: watchRow },
})

const writing = { method: 'POST', policy: 'admin', action: 'reg.write', isUnnoted: true } as const

export const setRegister = defineRoute({
  ...writing,
  path: '/api/v1/registers/set',
  resources: (params) => [params.key, ...Object.keys(params.with ?? {})],
  subject: ['key'],
  summary: 'Writes a value over all values that this node has seen. It works offline.',
  params: z.strictObject({
    key,
    value,
    with: z.record(key, value).exactOptional().describe('Values for other keys, which become entangled with this one'),
    weight: z.number().int().min(1).max(MAX_WEIGHT).exactOptional().describe('The weight for the rule `weighted`'),
    was,
  }),
  answers: { document: registerDocument },
})

export const removeRegister = defineRoute({
  ...writing,
  path: '/api/v1/registers/rm',
  resources: (params) => [params.key],
  subject: ['key'],
  summary: 'Writes a deletion over all values that this node has seen.',
  params: z.strictObject({ key, was }),
  answers: { document: registerDocument },
})

export const observeRegister = defineRoute({
  ...writing,
  path: '/api/v1/registers/observe',
  resources: (params) => [params.key, { action: 'reg.read', resource: params.key }],
  subject: ['key'],
  summary: 'Resolves the values of a register, and of those entangled with it, by a rule.',
  params: z.strictObject({
    key,
    rule: z.enum(RULES).exactOptional().describe('How to choose; the default is latest'),
    pick: z.string().exactOptional().describe('The value to keep, its id, or the name of its writer'),
    was,
  }),
  answers: { document: registerDocument },
})

export const entangleRegisters = defineRoute({
  ...writing,
  path: '/api/v1/registers/entangle',
  resources: ({ keys }) => keys,
  subject: ['keys'],
  summary: 'Links keys of one space, so that they are written and observed together.',
  params: z.strictObject({
    keys: z.array(key).min(1).max(MAX_LINKED_KEYS),
    undo: z.boolean().exactOptional().describe('Separate these keys and all that are entangled with them'),
  }),
  answers: { document: z.object({ entangled: z.array(z.string()) }) },
})
