import { z } from 'zod'
import { BYTES_TYPE, defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, nothing, peer } from '../../../base/http/shapes.ts'

const missing = z
  .array(
    z.object({
      check: z.enum(['cell', 'chain', 'pins', 'alerts', 'lease']),
      message: z.string(),
      isPause: z.literal(true).exactOptional().describe('`allowPause` accepts this'),
    }),
  )
  .describe('The reasons why the answer is no')

const stableDocument = z
  .object({
    isStable: z.boolean(),
    cells: z.array(
      z.object({
        cell: z.string(),
        epoch: count,
        versions: z.array(z.string()),
        missing,
        signer: z.string().nullable().describe('null if no member signed, so that only their status was checked'),
      }),
    ),
  })
  .meta({ id: 'StableDocument' })
export type StableDocument = z.output<typeof stableDocument>

export const showStable = defineRoute({
  method: 'GET',
  path: '/api/v1/stable',
  policy: 'read',
  action: 'status.read',
  summary: 'Asks each cell whether it is stable.',
  params: nothing,
  answers: { document: stableDocument },
})

export const proveStable = defineRoute({
  method: 'GET',
  path: '/api/v1/stable/proof',
  policy: 'read',
  action: 'chain.read',
  summary: 'Returns the signed statements of all cells in a file that verifies offline, or fails with E_NOT_STABLE.',
  params: z.strictObject({
    from: z.number().int().min(1).exactOptional().describe('The height of the verifier’s checkpoint'),
  }),
  answers: { bytes: [BYTES_TYPE] },
})

export const askWithout = defineRoute({
  method: 'POST',
  path: '/api/v1/stable/without',
  policy: 'admin',
  summary: 'Asks whether cell, chain and pins survive the stop of a node, and takes the lease for it if they do.',
  params: z.strictObject({
    peer,
    allowPause: z.boolean().default(false).describe('Accept a pause if the mesh is too small to avoid one'),
    dryRun: z.boolean().default(false).describe('Take no lease'),
  }),
  answers: {
    document: z.object({
      isStable: z.boolean(),
      without: z.object({ peerId: z.string(), name: z.string() }),
      missing,
      notes: z.array(z.string()),
      leaseUntil: isoTime.nullable().describe('null if no lease was taken'),
    }),
  },
})

export const releaseStop = defineRoute({
  method: 'POST',
  path: '/api/v1/stable/release',
  policy: 'admin',
  summary: 'Gives back the lease of a node that will not be stopped after all.',
  params: z.strictObject({ peer }),
  answers: { document: z.object({ peerId: z.string(), name: z.string(), hadLease: z.boolean() }) },
})
