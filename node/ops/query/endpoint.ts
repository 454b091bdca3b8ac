import type { Endpoint } from '../../base/http/route.ts'

/** The address of `queryMesh`. Other features cannot import the route, because its schema needs the table of features. */
export const QUERY = { method: 'GET', path: '/api/v1/query', accepts: [], repeatsLists: true } satisfies Endpoint

export const MAX_NODES = 1_000_000
/** The rows of one node in a page, unless `limit` is given. */
export const USUAL_ROWS = 100
