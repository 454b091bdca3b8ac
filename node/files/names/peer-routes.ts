import { z } from 'zod'
import { MAX_ATTESTATION_BYTES } from '../../../consensus/chain/limits.ts'
import { bytes } from '../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'
import { atParam, cidPath, count } from '../../base/http/shapes.ts'
import { historyPage, resolved } from '../pins/index.ts'
import { anyName, sharedRow } from './schemas.ts'

export const MAX_LISTED = 256

/** A token does not travel with these calls, so a light node says whether its caller may read what was added. */
const withoutAdded = z.boolean().exactOptional()

export const listSharedNames = definePeerRoute({
  name: 'names/shared',
  from: 'mesh',
  need: ['name.read'],
  isRepeatable: true,
  summary: 'Lists the first names that the caller may read, with the count of their copies.',
  params: z.strictObject({ start: z.string().max(64) }),
  answers: { document: z.array(sharedRow).max(MAX_LISTED) },
})

export const findName = definePeerRoute({
  name: 'names/find',
  from: 'cell',
  need: ['name.read', 'pin.read'],
  isRepeatable: true,
  summary: 'Resolves a name, a label or the beginning of a CID for a light node, or returns null.',
  params: z.strictObject({ text: cidPath, at: atParam, stale: z.boolean(), mayBeOld: z.boolean(), withoutAdded }),
  maxBytes: 32_768,
  answers: { document: resolved.nullable() },
})

export const askHistory = definePeerRoute({
  name: 'names/history',
  from: 'mesh',
  need: ['name.read', 'pin.read'],
  isRepeatable: true,
  summary:
    'Lists the versions of a name that the caller may read. Another cell gets those since its share began, up to the one that it has proved.',
  params: z.strictObject({
    name: anyName,
    limit: count.min(1).max(1000),
    before: count.min(1).exactOptional(),
    back: count.exactOptional(),
    at: atParam,
    stale: z.boolean().exactOptional(),
    copies: z.boolean().exactOptional(),
    withoutAdded,
    proved: z.strictObject({ cid: z.string().max(256), time: count }).exactOptional(),
  }),
  answers: { document: historyPage.nullable() },
})

export const askRecord = definePeerRoute({
  name: 'names/record',
  from: 'mesh',
  need: ['name.read'],
  summary: 'Returns the IPNS record of a name that the cell publishes, or null unless the caller may read that name.',
  params: z.strictObject({ address: z.string().max(128) }),
  maxAnswerBytes: 16_384,
  answers: { document: bytes(1, 10_240).nullable() },
})

export const askState = definePeerRoute({
  name: 'names/state',
  from: 'mesh',
  need: ['name.read', 'kv.read', 'kv.write'],
  isRepeatable: true,
  summary: 'Returns the root of the cell’s newest state, signed by a majority of its members.',
  params: z.strictObject({}),
  maxAnswerBytes: MAX_ATTESTATION_BYTES + 16,
  answers: { document: bytes(1, MAX_ATTESTATION_BYTES) },
})

export const signState = definePeerRoute({
  name: 'names/sign',
  from: 'full nodes of the cell',
  isRepeatable: true,
  summary: 'Signs the state that the cell has marked at an index of its log.',
  params: z.strictObject({ index: count }),
  maxAnswerBytes: 128,
  answers: { document: bytes(64) },
})
