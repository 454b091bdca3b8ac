import { z } from 'zod'
import { definePeerRoute } from '../../base/http/peer-route.ts'
import { copyCheck } from './routes.ts'

const OF_A_PIN = {
  isRepeatable: true,
  atOnce: 4,
  maxAnswerBytes: 4096,
  params: z.strictObject({ cid: z.string().regex(/^[a-z0-9]{8,128}$/) }),
  answers: { rows: copyCheck },
} as const

export const verifyOwnCopy = definePeerRoute({
  name: 'verify/copy',
  from: 'full nodes of the cell',
  ...OF_A_PIN,
  waitMs: Infinity,
  summary: 'Hashes and repairs the copy of a pin that this node holds.',
})

export const verifyHostedCopies = definePeerRoute({
  name: 'verify/hosted',
  from: 'full nodes',
  ...OF_A_PIN,
  waitMs: Infinity,
  summary: 'Has the holders in this cell hash and repair a pin that they keep for the caller’s cell.',
})
