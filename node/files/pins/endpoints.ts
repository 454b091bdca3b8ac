import { BYTES_TYPE, CAR_TYPE, MULTIPART_TYPE, PATH_TYPE, TAR_TYPE, type Endpoint } from '../../base/http/route.ts'

/** The endpoint of `addContent`. */
export const ADD = {
  method: 'POST',
  path: '/api/v1/add',
  accepts: [BYTES_TYPE, TAR_TYPE, CAR_TYPE, MULTIPART_TYPE, PATH_TYPE],
  waitsFor: 'the content to be stored',
} satisfies Endpoint

/** The endpoint of `resolveName`. */
export const RESOLVE = {
  method: 'GET',
  path: '/api/v1/names/resolve',
  accepts: [],
  takesStale: true,
} satisfies Endpoint
