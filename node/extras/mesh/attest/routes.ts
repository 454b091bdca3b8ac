import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { stale } from '../../../base/http/shapes.ts'
import { pcrList } from '../../../base/tpm/names.ts'

export const MAX_ROOTS_CHARS = 262_144

/** What `kairos attest NODE -o FILE` writes. */
export const evidence = z.object({
  peerId: z.string(),
  nonce: z.string().describe('What the asking node chose, in base64'),
  report: z.string().describe('The report of SEV-SNP or the quote of TDX, in base64'),
  certificates: z.string().describe('The host’s table of certificates for SEV-SNP, in base64'),
})

const attestation = z
  .object({
    peerId: z.string(),
    name: z.string(),
    verdict: z
      .enum(['accepted', 'changed', 'unaccepted', 'unverified'])
      .describe('unaccepted: no measurements were accepted yet. unverified: the node has only sent a report'),
    pcrs: z.array(z.object({ pcr: z.int(), value: z.string(), accepted: z.string().nullable() })),
    evidence: evidence.nullable().describe('The unverified report of a confidential machine'),
  })
  .meta({ id: 'Attestation' })
export type Attestation = z.output<typeof attestation>

const node = z.string().min(1).max(128).describe('A name or peer id')

export const attestNode = defineRoute({
  method: 'GET',
  path: '/api/v1/attest/{node}',
  policy: 'read',
  action: 'status.read',
  peers: { from: 'cell' },
  summary: 'Compares a fresh quote of a member’s TPM with the accepted measurements.',
  params: z.strictObject({ node, stale }),
  answers: { document: attestation },
})

export const acceptNode = defineRoute({
  method: 'PUT',
  path: '/api/v1/attest/{node}',
  policy: 'admin',
  summary: 'Accepts the measurements that a member has now.',
  params: z.strictObject({
    node,
    roots: z
      .string()
      .max(MAX_ROOTS_CHARS)
      .exactOptional()
      .describe('Enrols its TPM, if one of these PEM certificates has certified it'),
    pcrs: pcrList.exactOptional().describe('By default those that were accepted before, or 0, 2, 4 and 7'),
  }),
  answers: { document: attestation },
})
