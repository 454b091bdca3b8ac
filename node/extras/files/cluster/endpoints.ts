import { z } from 'zod'
import { defineRoute, JSON_TYPE, type Route } from '../../../base/http/route.ts'
import { layoutParams } from '../kubo/index.ts'

// https://ipfscluster.io/documentation/reference/api/. These routes exist only on the port `cluster.port`.

/** The route that an endpoint is mapped onto checks the resources, and is recorded in the journal. */
function endpoint<Shape extends z.ZodRawShape>(method: Route['method'], path: string, action: string, shape: Shape) {
  return defineRoute({
    method,
    path,
    policy: method === 'GET' ? 'read' : 'admin',
    action,
    resources: () => [],
    isUnnoted: true,
    summary: `IPFS Cluster: ${method} ${path}`,
    params: z.looseObject(shape),
    accepts: [],
    answers: { bytes: [JSON_TYPE] },
  })
}

const text = z.string().max(4096)
const list = z.array(text).max(1000).default([])
const copies = z.number().int().default(0)
const local = z.boolean().default(false)

/** Cluster's own client sends every option, with an empty value or 0 for the default. */
const pinOptions = {
  name: text.default(''),
  mode: z.enum(['', 'recursive', 'direct']).default(''),
  replication: copies,
  'replication-min': copies,
  'replication-max': copies,
  'user-allocations': list,
  'expire-at': text.default(''),
  'expire-in': text.default(''),
  'pin-update': text.default(''),
}

export const health = { ...endpoint('GET', '/health', 'status.read', {}), policy: 'none' } as const
export const id = endpoint('GET', '/id', 'status.read', {})
export const version = endpoint('GET', '/version', 'status.read', {})
export const peers = endpoint('GET', '/peers', 'status.read', {})
export const metricNames = endpoint('GET', '/monitor/metrics', 'status.read', {})
export const metric = endpoint('GET', '/monitor/metrics/{name}', 'status.read', { name: text })

export const add = endpoint('POST', '/add', 'content.add', {
  ...pinOptions,
  ...layoutParams,
  format: z.enum(['', 'unixfs', 'car']).default(''),
  'stream-channels': z.boolean().default(true),
  'no-pin': z.boolean().default(false),
})
/** `rest` is a CID, or a path that begins with `ipfs/` or `ipns/`. */
export const pin = endpoint('POST', '/pins/*', 'pin.write', { rest: text, ...pinOptions })
export const unpin = endpoint('DELETE', '/pins/*', 'pin.write', { rest: text })
export const statuses = endpoint('GET', '/pins', 'pin.read', { local, filter: list, cids: list })
export const status = endpoint('GET', '/pins/{cid}', 'pin.read', { cid: text, local })
export const recoverAll = endpoint('POST', '/pins/recover', 'pin.write', { local })
export const recover = endpoint('POST', '/pins/{cid}/recover', 'pin.write', { cid: text, local })
export const allocations = endpoint('GET', '/allocations', 'pin.read', { filter: list })
export const allocation = endpoint('GET', '/allocations/{cid}', 'pin.read', { cid: text })
