import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count, isoTime, nothing, stale, staleMark } from '../../../base/http/shapes.ts'

export const MAX_POLICY_BYTES = 65_536
const TEN_YEARS = 3653 * 86_400

const subject = z
  .string()
  .regex(
    /^[a-z0-9][a-z0-9._-]{0,63}$/,
    'must be 1 to 64 of a–z, 0–9, ".", "_" and "-", and begin with a letter or digit',
  )
const seconds = z.number().min(1, 'must be at least one second').max(TEN_YEARS, 'is over the limit of 10 years')
const certificate = z.boolean().exactOptional().describe('Also issue a client certificate that stands for the token')

const terms = z.object({
  id: z.string(),
  subject: z.string(),
  rights: z.array(z.string()).describe('Each is ACTION or ACTION:PREFIX'),
  expires: isoTime,
  renewUntil: isoTime.nullable().describe('The latest expiry that a renewal can have'),
})
const issued = terms
  .extend({
    token: z.string().describe('The secret; the cell does not keep it'),
    certificate: z
      .object({ ca: z.string(), cert: z.string(), key: z.string() })
      .exactOptional()
      .describe('The cell’s authority, the client certificate and its secret key, in PEM'),
  })
  .meta({ id: 'IssuedToken' })
export type IssuedToken = z.output<typeof issued>

const tokenRow = terms
  .extend({
    state: z.enum(['valid', 'expired', 'revoked', 'stolen', 'void']),
    created: isoTime,
    issuer: z.string().describe('The member that issued it'),
  })
  .meta({ id: 'TokenRow' })
export type TokenRow = z.output<typeof tokenRow>

export const createToken = defineRoute({
  method: 'POST',
  path: '/api/v1/tokens/create',
  policy: 'admin',
  subject: ['subject', 'allow'],
  summary: 'Issues a capability token that every full node of the cell accepts.',
  params: z.strictObject({
    subject: subject.describe('The name of the program that gets the token'),
    allow: z.array(z.string()).min(1, 'name at least one right').describe('Each is ACTION or ACTION:PREFIX'),
    forSeconds: seconds.default(86_400).describe('The lifetime of the token'),
    renewForSeconds: seconds.exactOptional().describe('For how long from now the holder can renew it'),
    certificate,
    newAuthority: z
      .boolean()
      .exactOptional()
      .describe('Replace the cell’s authority, and issue a certificate from the new one'),
  }),
  answers: { document: issued },
})

export const refreshToken = defineRoute({
  method: 'POST',
  path: '/api/v1/tokens/refresh',
  policy: 'admin',
  isOpenToTokens: true,
  // A token that may only read must not make the journal grow with refused calls. A renewal is recorded as an event.
  isUnnoted: true,
  summary: 'Renews the token of the call. The old token stays valid until it expires.',
  params: z.strictObject({ certificate }),
  answers: { document: issued },
})

export const showOwnToken = defineRoute({
  method: 'GET',
  path: '/api/v1/tokens/self',
  policy: 'read',
  isOpenToTokens: true,
  summary: 'Returns what the token of the call allows.',
  params: nothing,
  answers: { document: terms.extend({ isRenewable: z.boolean() }) },
})

export const listTokens = defineRoute({
  method: 'GET',
  path: '/api/v1/tokens',
  policy: 'read',
  summary: 'Lists the tokens of the cell, without their secrets.',
  params: z.strictObject({ stale }),
  answers: { document: z.object({ tokens: z.array(tokenRow), stale: staleMark }) },
})

export const listActions = defineRoute({
  method: 'GET',
  path: '/api/v1/tokens/actions',
  policy: 'read',
  isOpenToTokens: true,
  summary: 'Lists the actions that a token can allow.',
  params: nothing,
  answers: { document: z.object({ actions: z.array(z.object({ action: z.string(), takesPrefix: z.boolean() })) }) },
})

export const revokeToken = defineRoute({
  method: 'POST',
  path: '/api/v1/tokens/revoke',
  policy: 'admin',
  subject: ['name'],
  summary: 'Revokes one token or all tokens of a subject, with every token that was made from them.',
  params: z.strictObject({ name: subject.describe('A subject, or the id of a token') }),
  answers: { document: z.object({ subject: z.string(), revoked: count }) },
})

const policyDocument = z
  .object({ text: z.string(), rules: z.array(z.string()).describe('The names of the rules'), stale: staleMark })
  .meta({ id: 'PolicyDocument' })
const policyText = z.string().max(MAX_POLICY_BYTES, 'is larger than the limit of 64 KiB')

export const setPolicy = defineRoute({
  method: 'POST',
  path: '/api/v1/policy/set',
  policy: 'admin',
  subject: [],
  summary: 'Replaces the Cedar rules that limit all tokens. An empty text removes the policy.',
  params: z.strictObject({ text: policyText }),
  answers: { document: policyDocument },
})

export const showPolicy = defineRoute({
  method: 'GET',
  path: '/api/v1/policy',
  policy: 'read',
  summary: 'Returns the policy of the cell.',
  params: z.strictObject({ stale }),
  answers: { document: policyDocument },
})

export const checkPolicy = defineRoute({
  method: 'GET',
  path: '/api/v1/policy/check',
  policy: 'read',
  summary: 'Says whether the policy allows a call, and names the rule that forbids it.',
  params: z.strictObject({
    subject: z
      .string()
      .regex(/^(agent:)?[a-z0-9][a-z0-9._-]{0,67}$/, 'must be the subject of a token, or agent:NAME')
      .describe('The subject of a token, or agent:NAME'),
    action: z.string().max(64).describe('Such as name.set'),
    resource: z.string().max(4096).exactOptional().describe('A key or name; by default all resources'),
    prefix: z.boolean().default(false).describe('Check everything that begins with the resource'),
    stale,
  }),
  answers: { document: z.object({ isAllowed: z.boolean(), rule: z.string().nullable(), stale: staleMark }) },
})
