import {
  askedOf,
  strongestTerms,
  type Claim,
  type PinSpec,
  type Terms,
} from '../../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isNodePin, withoutNodeMark } from '../marks/marks.ts'
import type { PinRemoval } from '../schemas.ts'

// The rules of claims (docs/features/pins.md, "Claims"), as pure functions. A cell and a standalone node share them.

export const OWNER = 'owner'
/** The mesh may read a glyph with this claim. */
export const GLYPH = 'glyph'
export const PRIVATE_GLYPH = 'privateglyph'
/** A private glyph has its version under this key, because 0.9.0 serves every glyph with `version` to the mesh. */
export const PRIVATE_VERSION = 'private-version'
const JOB = 'job'
const LIGHT = 'light:'
/** The one claim of all versions with this content (`version-claims.ts`). */
export const VERSIONS = 'versions'
/** The claim on content that is about to become a version, which then takes the claim over. */
export const ADDING = 'adding'
/** The metadata by which `glyph ls` finds and shows a glyph. */
const GLYPH_KEYS = ['type', 'version', PRIVATE_VERSION, 'symbol', 'harmony', 'breath']
/** Every CID of version 1 with the codec dag-cbor begins so in base32. */
export const DAG_CBOR = 'bafyr'

type Metadata = Readonly<Record<string, string>>

/** A pin with its claims, of which it has at least one. All claims share the other fields. */
export interface ClaimedPin {
  readonly name: string
  readonly metadata: Metadata
  readonly origins: readonly string[]
  readonly priority: number
  /** Unix milliseconds; absent for a pin that is created now. */
  readonly created?: number
  /** The peer ids that should hold it before all others. */
  readonly allocations?: readonly string[]
  readonly claims: readonly Claim[]
}

/** What a command asks of a pin. An absent field stays as it is. */
export type PinRequest = Omit<PinSpec, 'cid' | 'owner'>

export function byName(name: string): string {
  return `name:${name}`
}

/** As `ADDING`, but only a version of this set name takes the claim over. */
export function byAdding(name: string): string {
  return `${ADDING}:${name}`
}

export const isOfLightNode = (by: string): boolean => by.startsWith(LIGHT)
const standsForOwner = (by: string): boolean => isOfLightNode(by) || by.startsWith(ADDING)

export function byLightNode(peerId: string): string {
  return LIGHT + peerId
}

/**
 * Only a light node's own requests tell its claim from the owner's, and only a new version tells that of `ADDING`.
 * Everything else sees one claim of the owner, and a change that is planned on it hands the pin to the owner.
 */
export function withOwnersJoined(claims: readonly Claim[]): Claim[] {
  if (!claims.some(({ by }) => standsForOwner(by))) return [...claims]
  const { own = [], other = [] } = Object.groupBy(claims, ({ by }) =>
    by === OWNER || standsForOwner(by) ? 'own' : 'other',
  )
  return [...other, { ...strongestTerms(own), by: OWNER }].sort((a, b) => (a.by < b.by ? -1 : 1))
}

export function claimantOf(by: string): { kind: string; id: string | undefined } {
  const colon = by.indexOf(':')
  return colon < 0 ? { kind: by, id: undefined } : { kind: by.slice(0, colon), id: by.slice(colon + 1) }
}

function canBeGlyph(cid: string): boolean {
  return cid.startsWith(DAG_CBOR)
}

export const isOfGlyph = (by: string): boolean => by === GLYPH || by === PRIVATE_GLYPH

/** A pin has at most one of the two claims of a glyph. */
export function glyphClaimOf(pin: ClaimedPin | undefined): Claim | undefined {
  return pin?.claims.find(({ by }) => isOfGlyph(by))
}

function claimantByMetadata(cid: string, metadata: Metadata | undefined, expires: number | null | undefined): string {
  if (!canBeGlyph(cid) || metadata?.['type'] !== GLYPH || expires !== undefined) return OWNER
  return 'version' in metadata ? GLYPH : PRIVATE_VERSION in metadata ? PRIVATE_GLYPH : OWNER
}

/** Tells whose claim a request is. `glyph add` is known by its metadata. */
export function claimantFor(cid: string, { name, metadata, expires }: PinRequest): string {
  return name === undefined ? OWNER : claimantByMetadata(cid, metadata, expires)
}

/** Returns the one claim of a pin for which no claims are stored. */
export function impliedClaim(cid: string, metadata: Metadata, terms: Terms): Claim {
  return { ...terms, by: claimantByMetadata(cid, metadata, terms.expires) }
}

/** Tells whether the claims of a pin follow from the pin itself, so that they need not be stored. */
export function isImplied(cid: string, { metadata, claims }: Pick<ClaimedPin, 'metadata' | 'claims'>): boolean {
  return claims.length === 1 && claims[0]!.by === impliedClaim(cid, metadata, claims[0]!).by
}

export function claimOf(pin: ClaimedPin | undefined, by: string): Claim | undefined {
  return pin?.claims.find((claim) => claim.by === by)
}

/** Leaves out what is undefined, which cannot be encoded. */
export function termsOf({
  mode,
  min,
  max,
  expires,
}: { mode: Terms['mode'] } & { [Key in 'min' | 'max' | 'expires']?: number | undefined }): Terms {
  return {
    mode,
    ...(min !== undefined && { min }),
    ...(max !== undefined && { max }),
    ...(expires !== undefined && { expires }),
  }
}

/** Makes or changes one claim as the request says, which may shorten that claim. No other claim changes. */
export function withClaim(before: ClaimedPin | undefined, by: string, request: PinRequest): ClaimedPin {
  const own = isOfGlyph(by) ? glyphClaimOf(before) : claimOf(before, by)
  const expires = request.expires === undefined ? own?.expires : (request.expires ?? undefined)
  const terms = termsOf({ mode: request.mode ?? own?.mode ?? 'recursive', ...askedOf(request, own), expires })
  return withTerms(described(before, request, by), by, terms)
}

/** The same bytes have one pin, so adding them for a while must not shorten the claim of an earlier `add`. */
export function withoutShortening({ expires, ...request }: PinRequest, own: Claim | undefined): PinRequest {
  const isShorter = typeof expires === 'number' && own !== undefined && expires < (own.expires ?? Infinity)
  return expires === undefined || isShorter ? request : { ...request, expires }
}

/** @throws {CodedError} E_PIN_EXISTS if the request would make a recursive claim direct */
export function refuseWeakening(
  cid: string,
  before: ClaimedPin | undefined,
  request: PinRequest,
  by = claimantFor(cid, request),
): void {
  if (request.mode !== 'direct' || claimOf(before, by)?.mode !== 'recursive') return
  throw new CodedError('E_PIN_EXISTS', `${cid} is already pinned recursively`, {
    hint: 'remove that pin first',
  })
}

/** Makes a claim, or extends it to these terms. It never shortens one. */
export function withAtLeast(pin: ClaimedPin, by: string, terms: Terms): ClaimedPin {
  const own = claimOf(pin, by)
  return withTerms(pin, by, strongestTerms(own === undefined ? [terms] : [own, terms]))
}

export function withTerms(pin: ClaimedPin, by: string, terms: Terms): ClaimedPin {
  const others = pin.claims.filter((claim) => claim.by !== by && !(isOfGlyph(by) && isOfGlyph(claim.by)))
  const claims = [...others, { ...terms, by }]
  return { ...pin, claims: claims.sort((a, b) => (a.by < b.by ? -1 : 1)) }
}

export type Description = Partial<Omit<ClaimedPin, 'claims'>>

/**
 * Sets the fields that all claims share. The metadata that makes a pin a glyph stays while the glyph claims it. A pin
 * that a person has asked for never becomes one of the node's own pins of epochs.
 */
export function described(before: ClaimedPin | undefined, given: Description, by: string): ClaimedPin {
  const ofGlyph = isOfGlyph(by) || glyphClaimOf(before) === undefined ? {} : picked(before!.metadata, true)
  const created = before?.created ?? given.created
  // A job only labels content that nobody else wants, so its label gives way to the first other claim.
  const isLabel = by !== JOB && before?.claims.every((claim) => claim.by === JOB) === true
  const name = given.name ?? (isLabel ? undefined : before?.name) ?? ''
  const metadata = { ...(given.metadata ?? (before && withoutNodeMark(before))), ...ofGlyph }
  return {
    name,
    metadata: before === undefined || isNodePin(before) ? metadata : withoutNodeMark({ name, metadata }),
    origins: given.origins ?? before?.origins ?? [],
    priority: given.priority ?? before?.priority ?? 0,
    ...(created !== undefined && { created }),
    ...(given.allocations !== undefined && { allocations: given.allocations }),
    claims: before?.claims ?? [],
  }
}

/** Returns what the next version of some content takes over from the version before. */
export function inherited({ created: _created, claims: _claims, ...description }: ClaimedPin): Description {
  return { ...description, metadata: withoutNodeMark(description) }
}

function picked(metadata: Metadata, areOfGlyph: boolean): Metadata {
  return Object.fromEntries(Object.entries(metadata).filter(([key]) => GLYPH_KEYS.includes(key) === areOfGlyph))
}

/** @returns the same pin if no claim ends, and undefined if none remains */
export function without(pin: ClaimedPin, ends: (claim: Claim) => boolean): ClaimedPin | undefined {
  const claims = pin.claims.filter((claim) => !ends(claim))
  if (claims.length === pin.claims.length) return pin
  if (claims.length === 0) return undefined
  const wasGlyph = pin.claims.some((claim) => isOfGlyph(claim.by) && ends(claim))
  return { ...pin, claims, metadata: wasGlyph ? picked(pin.metadata, false) : pin.metadata }
}

export function withoutExpired(pin: ClaimedPin, now: number): ClaimedPin | undefined {
  return without(pin, ({ expires = Infinity }) => expires <= now)
}

/** `pin rm` and `pin update` mean the owner's claim. They are also the way to unpin a glyph that nobody else pinned. */
function claimMeant(pin: ClaimedPin, { claim }: PinRemoval): Claim | undefined {
  return (claim === undefined ? claimOf(pin, OWNER) : undefined) ?? glyphClaimOf(pin)
}

export function withoutClaims(pin: ClaimedPin, which: PinRemoval): ClaimedPin | undefined {
  const meant = claimMeant(pin, which)
  return without(pin, (claim) => which.allClaims === true || claim === meant)
}

/** Returns the pin of `to` after `pin update`: it gets the options of the source, and loses nothing that it had. */
export function withMovedClaim(
  source: ClaimedPin,
  to: string,
  target: ClaimedPin | undefined,
  which: PinRemoval,
): ClaimedPin {
  const claim = claimMeant(source, which)
  const by = claim !== undefined && canBeGlyph(to) ? claim.by : OWNER
  // The next version of a glyph gets the copies that the owner asked for the version before.
  const terms = claim === undefined || isOfGlyph(by) ? strongestTerms(source.claims) : termsOf(claim)
  return withAtLeast(described(target, inherited(source), by), by, terms)
}
