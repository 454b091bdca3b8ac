import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime } from '../../../base/http/shapes.ts'

// https://ipfs.github.io/pinning-services-api-spec/, version 1.0.0. Unknown fields are ignored.

const status = z.enum(['queued', 'pinning', 'pinned', 'failed'])
const name = z.string().max(255)
const meta = z.record(z.string(), z.string())
const time = z.iso.datetime({ offset: true })
const requestid = z.string().max(256)
const pin = z.object({
  cid: z.string().max(256),
  name: name.nullish(),
  origins: z.array(z.string()).nullish().describe('Stored as far as they fit, and never dialled'),
  meta: meta.nullish(),
})
export type GivenPin = z.output<typeof pin>

const pinStatus = z
  .object({ requestid, status, created: isoTime, pin, delegates: z.array(z.string()), info: meta })
  .meta({ id: 'PinningStatus' })
export type PinningStatus = z.output<typeof pinStatus>

/** Rights that are limited to this resource allow nothing but these routes. */
const REQUESTS = { resources: (): string[] => ['requests'], onlyPrefix: 'requests' }
const reads = { method: 'GET', policy: 'read', action: 'pin.read', ...REQUESTS } as const
const writes = { policy: 'admin', action: 'pin.write', ...REQUESTS } as const
const answers = { document: pinStatus }

export const listRequests = defineRoute({
  ...reads,
  path: '/pinning/pins',
  summary: 'Pinning Service API: lists the requests of the token’s holder, newest first.',
  params: z.object({
    cid: z.array(z.string().max(256)).max(10).exactOptional(),
    name: name.exactOptional(),
    match: z.enum(['exact', 'iexact', 'partial', 'ipartial']).default('exact'),
    status: z.array(status).min(1).exactOptional().describe('`pinned` unless cid, name or meta is given'),
    before: time.exactOptional(),
    after: time.exactOptional(),
    limit: z.number().int().min(1).max(1000).default(10),
    meta: meta.exactOptional(),
  }),
  answers: { document: z.object({ count, results: z.array(pinStatus) }) },
})

export const addRequest = defineRoute({
  ...writes,
  method: 'POST',
  path: '/pinning/pins',
  subject: ['cid'],
  summary: 'Pinning Service API: requests a pin. The status of the answer is 202.',
  params: pin,
  answers,
})

export const getRequest = defineRoute({
  ...reads,
  path: '/pinning/pins/{requestid}',
  summary: 'Pinning Service API: returns one request.',
  params: z.object({ requestid }),
  answers,
})

export const replaceRequest = defineRoute({
  ...writes,
  method: 'POST',
  path: '/pinning/pins/{requestid}',
  subject: ['requestid', 'cid'],
  summary: 'Pinning Service API: replaces a request by a new one. The status of the answer is 202.',
  params: pin.extend({ requestid }),
  answers,
})

export const removeRequest = defineRoute({
  ...writes,
  method: 'DELETE',
  path: '/pinning/pins/{requestid}',
  summary: 'Pinning Service API: removes a request. The answer has the status 202 and no body.',
  params: z.object({ requestid }),
  answers: { bytes: ['text/plain'] },
})
