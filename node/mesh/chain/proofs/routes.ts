import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count } from '../../../base/http/shapes.ts'

export const nodeTrust = z.object({
  node: z.string().describe('The name of the node'),
  mesh: z.string(),
  trustingMs: count.describe('The trusting period after the newest epoch'),
  head: z.object({
    height: count,
    cid: z.string(),
    timeMs: count,
    recovered: count.nullable().describe('The height of the last recovery'),
    validators: z.string().describe('The encoded set that decides the next epoch, in base64'),
  }),
  members: z.array(z.string()).describe('The keys of the full nodes of all operators, in base64'),
  cid: z.string().nullable().describe('The epoch at the given height, if this node has it'),
})
export type NodeTrust = z.output<typeof nodeTrust>

export const showTrust = defineRoute({
  method: 'GET',
  path: '/api/v1/epochs/trust',
  policy: 'read',
  action: 'chain.read',
  summary: 'Returns what this node trusts, for a verifier that relies on it.',
  params: z.strictObject({ height: z.number().int().min(1).max(Number.MAX_SAFE_INTEGER).exactOptional() }),
  answers: { document: nodeTrust },
})
