import { z } from 'zod'
import { defineRoute } from '../../base/http/route.ts'
import { isoTime, nothing } from '../../base/http/shapes.ts'

const document = z
  .object({
    url: z.string().nullable().describe('The origin of the public port'),
    certificates: z.array(
      z.object({
        name: z.string().describe('The key of the configuration that names its files, or its first host'),
        source: z.enum(['files', 'acme']),
        hosts: z.array(z.string()).describe('The hosts of the public port that use it'),
        expires: isoTime.nullable().describe('null until it has been issued'),
        nextOrder: isoTime.nullable().describe('null for files, and after a refusal that only a person can end'),
        problem: z.string().nullable().describe('Why it could not be replaced'),
        remedy: z.string().nullable(),
      }),
    ),
  })
  .meta({ id: 'HttpsDocument' })
export type HttpsDocument = z.output<typeof document>

export const showHttps = defineRoute({
  method: 'GET',
  path: '/api/v1/https',
  policy: 'read',
  action: 'status.read',
  summary: 'Returns the public origin of this node, and its certificates.',
  params: nothing,
  answers: { document },
})

export const renewCertificates = defineRoute({
  method: 'POST',
  path: '/api/v1/https/renew',
  policy: 'admin',
  summary: 'Orders the certificates that are missing, due or failing now, and answers when the authority has decided.',
  params: z.strictObject({ force: z.boolean().default(false).describe('Also replace those that are not due') }),
  subject: [],
  answers: { document },
})
