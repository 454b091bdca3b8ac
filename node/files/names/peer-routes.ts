import { z } from 'zod'
import { bytes } from '../../../protocols/shared/fields.ts'
import { definePeerRoute } from '../../base/http/peer-route.ts'

export const askRecord = definePeerRoute({
  name: 'names/record',
  from: 'mesh',
  need: ['name.read'],
  summary: 'Returns the IPNS record of a name that the cell publishes, or null unless the caller may read that name.',
  params: z.strictObject({ address: z.string().max(128) }),
  maxAnswerBytes: 16_384,
  answers: { document: bytes(1, 10_240).nullable() },
})
