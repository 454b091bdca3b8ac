import { z } from 'zod'
import { BYTES_TYPE, defineRoute } from '../http/route.ts'
import { isoTime, nothing, cidPath } from '../http/shapes.ts'

const right = z.enum(['read', 'admin']).describe('To look, or also to change things')

/** A program that asks here is told, as before, that there is nothing. */
export const showPage = defineRoute({
  method: 'GET',
  path: '/',
  policy: 'none',
  summary: 'The page, for who takes text/html.',
  params: nothing,
  answers: { bytes: ['text/html; charset=utf-8'] },
})

export const showPageFile = defineRoute({
  method: 'GET',
  path: '/page/*',
  policy: 'none',
  summary: 'What the page is made of.',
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
  summary: 'A code that signs one browser in, once.',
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
  summary: 'A file with the type that a browser needs to show it; takes the headers Range and If-Range.',
  params: z.strictObject({ path: cidPath }),
  answers: { bytes: [BYTES_TYPE, 'text/plain; charset=utf-8', 'image/*', 'audio/*', 'video/*'] },
})

const session = z.object({ right }).meta({ id: 'PageSession' })
export type PageSession = z.output<typeof session>

export const signIn = defineRoute({
  method: 'POST',
  path: '/api/v1/page/session',
  policy: 'read',
  summary: 'Gives the browser that sends a code, or a token, as its bearer a cookie that stands for it.',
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
