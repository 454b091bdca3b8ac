import { z } from 'zod'
import { bytes } from '../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'
import { sharedRow } from './schemas.ts'

export const MAX_LISTED = 256

export const listSharedNames = definePeerRoute({
  name: 'names/shared',
  from: 'mesh',
  need: ['name.read'],
  isRepeatable: true,
  summary: 'Lists the first names that the caller may read, with the count of their copies.',
  params: z.strictObject({ start: z.string().max(64) }),
  answers: { document: z.array(sharedRow).max(MAX_LISTED) },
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
