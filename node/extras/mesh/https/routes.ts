import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { isoTime, nothing } from '../../../base/http/shapes.ts'
import { emailSchema, serviceUrl } from './config.ts'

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

export const showCellOrigin = defineRoute({
  method: 'GET',
  path: '/api/v1/https/origin',
  policy: 'read',
  action: 'status.read',
  summary: 'Returns the origin at which this cell serves phones and links to files, or refuses if it has none.',
  params: nothing,
  answers: { document: z.object({ origin: z.string() }) },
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

export const setUpHttps = defineRoute({
  method: 'POST',
  path: '/api/v1/https/setup',
  policy: 'admin',
  summary:
    'Opens the public port, gets its certificate and saves the settings. Without `agree` it only says what it would do.',
  params: z.strictObject({
    name: z
      .string()
      .min(1)
      .max(270)
      .exactOptional()
      .describe('A public name or address of this node; by default the node finds its address'),
    agree: z.boolean().default(false).describe('Agree to the terms of the certificate authority'),
    upnp: z.boolean().exactOptional().describe('Let the node ask the router for its address and for the port'),
    port: z
      .int()
      .min(1)
      .max(65_535)
      .exactOptional()
      .describe('The port on this machine; by default 443, or 8443 behind a router'),
    email: emailSchema.exactOptional().describe('Where the authority can reach you'),
    directory: serviceUrl
      .exactOptional()
      .describe('The ACME directory; by default the configured one, or that of Let’s Encrypt'),
    finder: serviceUrl
      .exactOptional()
      .describe('A service that answers with the public address of its caller, as text'),
  }),
  subject: ['name'],
  answers: {
    document: z.object({
      url: z.string(),
      terms: z.string().nullable().describe('Where the authority has published its terms'),
      isDone: z.boolean(),
      steps: z.array(z.string()).describe('What was checked or done, for people'),
    }),
  },
})
