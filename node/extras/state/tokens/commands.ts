import { z } from 'zod'
import { defineCommand, defineFeatureMap, generationOf, peerIdSchema } from '../../../../consensus/cell-state/index.ts'
import type { Tree } from '../../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'

export const MAX_TOKENS = 16_384
/** How many renewals of one token are valid at the same time. */
export const MAX_KEYS = 32
export const POLICY_PART_BYTES = 4000
const MAX_POLICY_PARTS = 16

const whole = z.int().min(0)
/** `SUBJECT/ID` */
const nameSchema = z.string().regex(/^[a-z0-9][a-z0-9._-]{0,63}\/[0-9a-f]{16}$/)
/** The hash of the key that signed a token, the token's expiry, and the member that signed it. */
const keySchema = z.tuple([z.string().regex(/^[\w-]{22}$/), whole, peerIdSchema])
const terms = { rights: z.array(z.string().max(600)).max(32), lifetimeMs: whole, renewUntil: whole.nullable() }
const recordSchema = z.strictObject({ ...terms, by: peerIdSchema, time: whole, index: whole, isRevoked: z.boolean() })
export type TokenRecord = z.output<typeof recordSchema>
const partSchema = z.instanceof(Uint8Array)

const LIMITS = { maxKeys: MAX_TOKENS, maxBytes: 16_777_216 }
export const records = defineFeatureMap('tokens', recordSchema, { ...LIMITS, restrictsAccess: true })
export const keys = defineFeatureMap('token-keys', z.array(keySchema).max(MAX_KEYS), LIMITS)
/** The members that were removed, as stolen or otherwise, by peer id. */
export const stolen = defineFeatureMap('token-stolen', whole, {
  maxKeys: 4096,
  maxBytes: 524_288,
  restrictsAccess: true,
})
const stolenRecord = defineCodec('time of a theft', 16, whole)
/** The deflated text of the policy, in parts whose keys sort in their order. */
export const policyParts = defineFeatureMap<Uint8Array>('policy', partSchema, {
  maxKeys: 16,
  maxBytes: 131_072,
  restrictsAccess: true,
})
const authoritySchema = { cert: z.string().max(2000), sealedKey: partSchema.refine(({ length }) => length <= 1000) }
/** The cell's certificate authority, under the key `AUTHORITY`. */
export const authorities = defineFeatureMap<{ cert: string; sealedKey: Uint8Array }>(
  'token-authority',
  z.strictObject(authoritySchema),
  { maxKeys: 1, maxBytes: 8192, restrictsAccess: true },
)
export const AUTHORITY = 'current'

/** A recovery or restore may have lost revocations, so it voids all earlier tokens. */
export function endOf(tree: Tree, { isRevoked, by, index }: TokenRecord): 'revoked' | 'stolen' | 'void' | undefined {
  if (isRevoked) return 'revoked'
  if (stolen.get(tree, by) !== undefined) return 'stolen'
  return index <= (generationOf(tree)?.index ?? 0) ? 'void' : undefined
}

export const tokenIssue = defineCommand({
  type: 'token-issue',
  since: 5,
  schema: { name: nameSchema, key: keySchema, ...terms },
  grows: 2,
  apply(draft, { name, key, rights, lifetimeMs, renewUntil }) {
    if (records.get(draft.tree, name) !== undefined) return { ok: false, code: 'E_COMMAND_MALFORMED' }
    const { time, index } = draft
    const result = records.set(draft, name, {
      rights,
      lifetimeMs,
      renewUntil,
      by: key[2],
      time,
      index,
      isRevoked: false,
    })
    if (!result.ok) return result
    const keyResult = keys.set(draft, name, [key])
    if (!keyResult.ok) records.delete(draft, name)
    return keyResult
  },
})

export const tokenRenew = defineCommand({
  type: 'token-renew',
  since: 5,
  schema: { name: nameSchema, key: keySchema },
  grows: 0,
  apply(draft, { name, key }) {
    const record = records.get(draft.tree, name)
    if (record === undefined || endOf(draft.tree, record) !== undefined || key[1] > (record.renewUntil ?? 0))
      return { ok: false, code: 'E_TOKEN_NOT_RENEWABLE' }
    const valid = (keys.get(draft.tree, name) ?? []).filter(([, expires]) => expires > draft.time)
    return keys.set(draft, name, [...valid, key].slice(-MAX_KEYS))
  },
})

/** If two members make the first authority at once, the earlier one counts. */
export const tokenAuthority = defineCommand({
  type: 'token-authority',
  since: 6,
  schema: { ...authoritySchema, replaces: z.boolean() },
  grows: 1,
  apply: (draft, { cert, sealedKey, replaces }) =>
    replaces || authorities.get(draft.tree, AUTHORITY) === undefined
      ? authorities.set(draft, AUTHORITY, { cert, sealedKey })
      : { ok: true },
})

/** Records a client certificate as one more key of a token. */
export const tokenCertify = defineCommand({
  type: 'token-certify',
  since: 6,
  schema: { name: nameSchema, key: keySchema },
  grows: 0,
  apply(draft, { name, key }) {
    const known = keys.get(draft.tree, name)
    if (!known?.some(([, expires]) => expires >= key[1])) return { ok: false, code: 'E_TOKEN_UNKNOWN' }
    return keys.set(draft, name, [...known, key].slice(-MAX_KEYS))
  },
})

/** `start` is `SUBJECT/` or `SUBJECT/ID`. @returns how many tokens it names */
export const tokenRevoke = defineCommand({
  type: 'token-revoke',
  since: 5,
  schema: { start: z.string().regex(/^[a-z0-9._-]{1,64}\/([0-9a-f]{16})?$/) },
  grows: 0,
  returns: whole,
  apply(draft, { start }) {
    const found = [...records.entries(draft.tree, undefined, start)]
    // The size of a record stays the same, so this also works in a full map.
    for (const [name, record] of found) records.set(draft, name, { ...record, isRevoked: true })
    return found.length === 0 ? { ok: false, code: 'E_TOKEN_UNKNOWN' } : { ok: true, value: found.length }
  },
})

export const tokenStolen = defineCommand({
  type: 'token-stolen',
  since: 5,
  schema: { peerId: peerIdSchema },
  grows: 1,
  apply: (draft, { peerId }) => stolen.set(draft, peerId, draft.time),
})

/** Drops the records of tokens that have expired. A token that was renewed meanwhile stays. */
export const tokenForget = defineCommand({
  type: 'token-forget',
  since: 5,
  schema: { names: z.array(nameSchema).max(256) },
  grows: 0,
  apply(draft, { names }) {
    for (const name of names) {
      if (keys.get(draft.tree, name)?.some(([, expires]) => expires > draft.time) === true) continue
      records.delete(draft, name)
      keys.delete(draft, name)
    }
    return { ok: true }
  },
})

/** Like `token-stolen`, but beyond the map's limit and in a full state, because ending access must always work. */
export const tokenStolenMore = defineCommand({
  type: 'token-stolen-more',
  since: 7,
  schema: tokenStolen.schema,
  grows: 0,
  apply(draft, { peerId }) {
    draft.set(stolen.keyOf(peerId), stolenRecord, draft.time)
    return { ok: true }
  },
})

/** Drops the records of tokens that were ended before their expiry. A token without a record is refused too. */
export const tokenForgetEnded = defineCommand({
  type: 'token-forget-ended',
  since: 7,
  schema: tokenForget.schema,
  grows: 0,
  apply(draft, { names }) {
    for (const name of names) {
      const record = records.get(draft.tree, name)
      if (record === undefined || endOf(draft.tree, record) === undefined) continue
      records.delete(draft, name)
      keys.delete(draft, name)
    }
    return { ok: true }
  },
})

export const policySet = defineCommand({
  type: 'policy-set',
  since: 5,
  schema: { parts: z.array(partSchema.refine(({ length }) => length <= POLICY_PART_BYTES)).max(MAX_POLICY_PARTS) },
  grows: ({ parts }) => parts.length,
  apply(draft, { parts }) {
    for (let at = 0; at < MAX_POLICY_PARTS; at++) {
      const [key, part] = [at.toString(16), parts[at]]
      const result = part === undefined ? policyParts.delete(draft, key) : policyParts.set(draft, key, part)
      if (!result.ok) return result
    }
    return { ok: true }
  },
})

export const COMMANDS = [
  tokenIssue,
  tokenRenew,
  tokenAuthority,
  tokenCertify,
  tokenRevoke,
  tokenStolen,
  tokenStolenMore,
  tokenForget,
  tokenForgetEnded,
  policySet,
]

export const SEALED_MAPS = [authorities]
