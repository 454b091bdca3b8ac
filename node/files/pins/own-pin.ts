import { z } from 'zod'
import { pinChangeSchema, strongestTerms } from '../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../protocols/shared/codec.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { PinDocument, PinExportRow, PinOptions } from './schemas.ts'
import type { PinFilter } from './routes.ts'
import { impliedClaim, isImplied, type ClaimedPin } from './claims/claims.ts'
import { exportedClaims, shownClaims, timeOf } from './documents.ts'
import { allNamesOf } from './marks/name-text.ts'
import { splitFileName } from './marks/file-name.ts'

export const ownPinCodec = defineCodec(
  'own pin',
  65_536,
  z.strictObject({
    name: z.string(),
    mode: z.enum(['recursive', 'direct']),
    metadata: z.record(z.string(), z.string()),
    origins: z.array(z.string()),
    priority: z.int().min(0).max(9),
    expires: z.int().nullable(),
    created: z.int(),
    /** Absent if the pin has one ordinary claim. */
    claims: pinChangeSchema.shape.claims.exactOptional(),
  }),
)
/** A pin of a node that is in no cell. `created`, `expires`: Unix milliseconds. */
export type OwnPin = ReturnType<typeof ownPinCodec.decode>

export function claimedOf(cid: string, { mode, expires, claims, ...pin }: OwnPin): ClaimedPin {
  return { ...pin, claims: claims ?? [impliedClaim(cid, pin.metadata, { mode, ...(expires !== null && { expires }) })] }
}

/** This node keeps one copy, whatever a claim asks for. */
export function ownPinOf(cid: string, pin: ClaimedPin, now: number): OwnPin {
  const { name, metadata, origins, priority, created = now } = pin
  const claims = pin.claims.map(({ min: _min, max: _max, ...claim }) => claim)
  const { mode, expires = null } = strongestTerms(claims)
  const stored = isImplied(cid, pin) ? {} : { claims }
  return { name, mode, metadata, origins: [...origins], priority, expires, created, ...stored }
}

/** @throws {CodedError} E_NOT_IN_ROLE for anything but the one copy of this node */
export function refuseCopies({ replicationMin, replicationMax, allocations }: PinOptions): void {
  const copies = [replicationMin, replicationMax].filter((count) => count !== undefined && count !== 1)
  if (copies.length === 0 && allocations === undefined) return
  throw new CodedError('E_NOT_IN_ROLE', 'this node is in no cell, so it can keep only its own copy', {
    hint: 'for more copies, ask a full node: kairos --path DIR, or --api URL',
  })
}

export function ownRowOf(cid: string, own: OwnPin): PinExportRow {
  const { expires, created, claims: _claims, ...pin } = own
  return {
    cid,
    ...pin,
    created: timeOf(created),
    ...(expires !== null && { expires: timeOf(expires) }),
    ...exportedClaims(cid, pin.metadata, claimedOf(cid, own).claims),
  }
}

export function ownDocumentOf(
  cid: string,
  own: OwnPin,
  { peerId, name }: { peerId: string; name: string },
): PinDocument {
  const { expires, created, claims: _claims, ...pin } = own
  return {
    cid,
    ...pin,
    ...splitFileName(pin.metadata),
    replicationMin: 1,
    replicationMax: 1,
    allocations: [],
    expires: expires === null ? null : timeOf(expires),
    owner: peerId,
    created: timeOf(created),
    names: { [peerId]: name },
    ...shownClaims(claimedOf(cid, own).claims),
  }
}

export function matcherOf(filter: PinFilter): (pin: Pick<OwnPin, 'name' | 'mode' | 'created' | 'metadata'>) => boolean {
  const { name, metadata, metadataKey, withNames, mode, createdAfter, createdBefore } = filter
  const isCalled = (pin: Pick<OwnPin, 'name' | 'metadata'>, start: string): boolean =>
    (withNames ? allNamesOf({ name: pin.name, ...splitFileName(pin.metadata) }) : [])
      .concat(pin.name)
      .some((one) => one.startsWith(start))
  const [from, to] = [Date.parse(createdAfter ?? ''), Date.parse(createdBefore ?? '')]
  return (pin) =>
    (name === undefined || isCalled(pin, name)) &&
    (metadataKey === undefined || metadataKey in pin.metadata) &&
    (mode === undefined || pin.mode === mode) &&
    !(pin.created < from) &&
    !(pin.created >= to) &&
    Object.entries(metadata ?? {}).every(([key, value]) => pin.metadata[key] === value)
}
