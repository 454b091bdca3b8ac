import { z } from 'zod'
import { CAR_TYPE, defineRoute, JSON_TYPE, TAR_TYPE } from '../../../base/http/route.ts'

// https://docs.ipfs.tech/reference/kubo/rpc/. Clients send many options that concern only their own output, so unknown
// parameters are accepted. The handlers refuse those that would change the result.

const flag = (usual: boolean) => z.boolean().default(usual)
const word = z.string().max(256)
const args = (min: number, max = 1000) => z.array(z.string().min(1).max(4096)).min(min).max(max)
const byteCount = z.number().int().min(0).exactOptional()

/** The route that a command is mapped onto checks the resources, and is recorded in the journal. */
function command<Shape extends z.ZodRawShape>(
  name: string,
  action: string | undefined,
  shape: Shape,
  type = JSON_TYPE,
) {
  return defineRoute({
    method: 'POST',
    path: `/api/v0/${name}`,
    policy: action?.endsWith('.read') ? 'read' : 'admin',
    ...(action !== undefined && { action, resources: () => [], takesNoPrefix: true as const }),
    isUnnoted: true,
    summary: `Kubo’s RPC: \`ipfs ${name.replace('/', ' ')}\`.`,
    params: z.looseObject(shape),
    accepts: [],
    repeatsLists: true,
    answers: { bytes: [type] },
  })
}

/** These commands have no route of ours behind them, so they need the whole right and are recorded themselves. */
function storing<Shape extends z.ZodRawShape>(name: string, shape: Shape) {
  const { isUnnoted: _, resources: _all, ...route } = command(name, 'content.add', { pin: flag(false), ...shape })
  return { ...route, subject: [] }
}

function open<Shape extends z.ZodRawShape>(name: string, shape: Shape) {
  return { ...command(name, undefined, shape), policy: 'read', isOpenToTokens: true } as const
}

export const layoutParams = {
  'cid-version': z.number().int().min(0).max(1).default(0),
  'raw-leaves': z.boolean().exactOptional(),
  chunker: word.exactOptional(),
  'wrap-with-directory': flag(false),
}

export const version = open('version', {})
export const id = command('id', 'status.read', { arg: args(0, 1).default([]) })
export const swarmPeers = command('swarm/peers', 'status.read', {
  verbose: flag(false),
  v: flag(false),
  latency: flag(false),
  direction: flag(false),
  streams: flag(false),
})
export const add = command('add', 'content.add', {
  ...layoutParams,
  'preserve-mode': flag(false),
  'preserve-mtime': flag(false),
  pin: flag(true),
  'pin-name': word.exactOptional(),
  'only-hash': flag(false),
})
export const cat = command('cat', 'content.read', { arg: args(1), offset: byteCount, length: byteCount }, 'text/plain')
export const get = command('get', 'content.read', { arg: args(1, 1) }, TAR_TYPE)
export const ls = command('ls', 'content.read', { arg: args(1), stream: flag(false) })
export const resolve = command('resolve', 'content.read', { arg: args(1, 1) })

export const blockGet = command('block/get', 'content.read', { arg: args(1, 1) }, 'text/plain')
export const blockStat = command('block/stat', 'content.read', { arg: args(1, 1) })
export const blockPut = storing('block/put', { 'cid-codec': word.default('raw'), format: word.exactOptional() })
export const dagPut = storing('dag/put', {
  'store-codec': word.default('dag-cbor'),
  'input-codec': word.default('dag-json'),
})
export const dagResolve = command('dag/resolve', 'content.read', { arg: args(1, 1) })
export const dagGet = command(
  'dag/get',
  'content.read',
  { arg: args(1, 1), 'output-codec': word.default('dag-json') },
  'text/plain',
)
export const dagStat = command('dag/stat', 'content.read', { arg: args(1) })
export const refs = command('refs', 'content.read', {
  arg: args(1),
  format: word.default('<dst>'),
  edges: flag(false),
  e: flag(false),
  unique: flag(false),
  u: flag(false),
  recursive: flag(false),
  r: flag(false),
  'max-depth': z.number().int().min(-1).default(-1),
})
export const dagImport = command('dag/import', 'content.add', { 'pin-roots': flag(true) })
export const dagExport = command('dag/export', 'content.read', { arg: args(1, 1) }, CAR_TYPE)

export const pinAdd = command('pin/add', 'pin.write', {
  arg: args(1),
  recursive: flag(true),
  name: word.exactOptional(),
})
export const pinRm = command('pin/rm', 'pin.write', { arg: args(1), recursive: flag(true) })
export const pinUpdate = command('pin/update', 'pin.write', { arg: args(2, 2), unpin: flag(true) })
export const pinLs = command('pin/ls', 'pin.read', {
  arg: args(0).default([]),
  type: z
    .enum(['all', 'recursive', 'direct'], 'give all, recursive or direct; indirect pins are not listed')
    .default('all'),
  stream: flag(false),
  names: flag(false),
  name: word.exactOptional(),
})

export const namePublish = command('name/publish', 'name.publish', { arg: args(1, 1), key: word.default('self') })
export const nameResolve = command('name/resolve', 'name.read', { arg: args(0, 1).default([]) })
export const repoStat = command('repo/stat', 'status.read', {})
export const repoGc = command('repo/gc', undefined, {})

export const other = {
  ...open('*', { rest: z.string().max(256) }),
  summary: 'Kubo’s RPC: refuses any other command, and names its counterpart.',
}
