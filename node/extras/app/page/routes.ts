import { z } from 'zod'
import { BYTES_TYPE, defineRoute } from '../../../base/http/route.ts'
import { isoTime, nothing, cidPath } from '../../../base/http/shapes.ts'

const right = z.enum(['read', 'admin']).describe('Whether the caller has read-only or full access')

/** A program that requests this path is told that there is no such route. */
export const showPage = defineRoute({
  method: 'GET',
  path: '/',
  policy: 'none',
  summary: 'Serves the web page to clients that accept text/html.',
  params: nothing,
  answers: { bytes: ['text/html; charset=utf-8'] },
})

export const showPageFile = defineRoute({
  method: 'GET',
  path: '/page/*',
  policy: 'none',
  summary: 'Serves the assets of the web page.',
  params: z.strictObject({ rest: z.string().max(128) }),
  answers: {
    bytes: [
      'text/javascript; charset=utf-8',
      'text/css; charset=utf-8',
      'image/svg+xml',
      'image/png',
      'application/manifest+json',
    ],
  },
})

export const makeCode = defineRoute({
  method: 'POST',
  path: '/api/v1/page/code',
  policy: 'admin',
  summary: 'Creates a one-time code that signs in a browser.',
  params: z.strictObject({
    right: right.default('admin'),
    expiresInSeconds: z.number().int().min(1).max(86_400).default(300),
  }),
  answers: {
    document: z.object({ url: z.string().describe('The page, with the code behind #'), expires: isoTime }),
  },
})

export const showPreview = defineRoute({
  method: 'GET',
  path: '/api/v1/page/preview',
  policy: 'read',
  summary: 'Serves a file with the content type that a browser needs; supports Range and If-Range.',
  params: z.strictObject({ path: cidPath }),
  answers: { bytes: [BYTES_TYPE, 'text/plain; charset=utf-8', 'application/pdf', 'image/*', 'audio/*', 'video/*'] },
})

const session = z.object({ right }).meta({ id: 'PageSession' })
export type PageSession = z.output<typeof session>

export const signIn = defineRoute({
  method: 'POST',
  path: '/api/v1/page/session',
  policy: 'read',
  summary: 'Exchanges a sign-in code or a token, sent as the bearer token, for a session cookie.',
  params: nothing,
  answers: { document: session },
})

export const showSession = defineRoute({
  method: 'GET',
  path: '/api/v1/page/rights',
  policy: 'read',
  summary: 'What the caller may do.',
  params: nothing,
  answers: { document: session },
})

export const endSessions = defineRoute({
  method: 'POST',
  path: '/api/v1/page/revoke',
  policy: 'admin',
  summary: 'Signs every browser out.',
  params: nothing,
  answers: { document: z.object({ revoked: z.boolean() }) },
})
