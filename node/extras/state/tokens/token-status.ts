import { hash } from 'node:crypto'
import type { Tree } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Grant } from './blocks.ts'
import { endOf, keys, MAX_KEYS, records, stolen } from './commands.ts'

const REASONS = {
  revoked: 'the token was revoked',
  stolen: 'the token was issued by a member that was removed',
  void: 'the token is void, because the cell was recovered or restored after it was issued',
  unknown: 'the token is not known to this cell',
  replaced: `the token is not known to this cell, which keeps only the last ${MAX_KEYS} renewals of a token`,
}
export type TokenStatus = keyof typeof REASONS | 'valid'

type Identity = Pick<Grant, 'subject' | 'id' | 'key'>

export function recordName({ subject, id }: Pick<Grant, 'subject' | 'id'>): string {
  return `${subject}/${id}`
}

export function keyHash(key: string): string {
  return hash('sha256', key, 'base64url').slice(0, 22)
}

/** The member that issued or renewed this copy of a token. */
export function signerOf(tree: Tree, grant: Identity): string | undefined {
  const wanted = keyHash(grant.key)
  return keys.get(tree, recordName(grant))?.find(([known]) => known === wanted)?.[2]
}

/** Says what the agreed state holds about a token, apart from its expiry. */
export function tokenStatusOf(tree: Tree, grant: Identity): TokenStatus {
  const record = records.get(tree, recordName(grant))
  if (record === undefined) return 'unknown'
  const by = signerOf(tree, grant)
  if (by === undefined) return 'replaced'
  return endOf(tree, record) ?? (stolen.get(tree, by) === undefined ? 'valid' : 'stolen')
}

/**
 * Says why a token was ended by something other than its expiry.
 *
 * @param signer - the caller must remember it, because the cell forgets who made a renewal once that has expired
 */
export function withdrawalOf(tree: Tree, name: string, signer: string | undefined): string | undefined {
  const record = records.get(tree, name)
  if (record === undefined) return REASONS.unknown
  const isStolen = signer !== undefined && stolen.get(tree, signer) !== undefined
  const end = endOf(tree, record) ?? (isStolen ? 'stolen' : undefined)
  return end && REASONS[end]
}

/** Yields the tokens that a person has ended in one history, also by reporting a theft, and that still work in another. */
export function* listLostRevocations(yielded: Tree, kept: Tree): Generator<string> {
  for (const [name, record] of records.entries(kept)) {
    if (endOf(kept, record) !== undefined) continue
    if (records.get(yielded, name)?.isRevoked === true || stolen.get(yielded, record.by) !== undefined) yield name
  }
}

/** The recorded tokens that a subject had at an index of the cell's log. */
export function tokensAt(tree: Tree, subject: string, index: number): string[] {
  return [...records.entries(tree, undefined, `${subject}/`)]
    .filter(([, one]) => one.index < index)
    .map(([name]) => name)
}

/** @returns the error for a token that is not valid at `now` */
export function endError(standing: TokenStatus, { expires }: Grant, now: number): CodedError | undefined {
  if (standing === 'valid' && now < expires) return undefined
  const isExpired = standing === 'valid' || now >= expires
  const message = isExpired ? `the token expired at ${new Date(expires).toISOString()}` : REASONS[standing]
  return new CodedError('E_UNAUTHORIZED', message, {
    hint: `ask the operator for a new token: ${kairos('token create')}`,
    details: isExpired ? { kind: 'token-expired' } : undefined,
  })
}
