import type { Endpoint } from '../../base/http/route.ts'

const READING = { method: 'GET', accepts: [], waitsFor: 'a node that has this content', takesStale: true } as const

/** The endpoints of `readContent` and `getContent`. */
export const CAT = { ...READING, path: '/api/v1/cat' } satisfies Endpoint
export const GET = { ...READING, path: '/api/v1/get' } satisfies Endpoint
