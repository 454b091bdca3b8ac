import type { CID } from 'multiformats/cid'
import type { AgreedPin, Claim, Tree } from '../../../consensus/cell-state/index.ts'
import { parseCid } from '../../../protocols/shared/content-path.ts'
import { claimantOf, isImplied, OWNER, termsOf, type ClaimedPin, type PinRequest } from './claims/claims.ts'
import { claimsOn } from './claims/claims-on.ts'
import { asShown, shownNamesOn } from './claims/version-claims.ts'
import { splitFileName } from './marks/file-name.ts'
import { givenMetadata } from './marks/marks.ts'
import type { PinClaim, PinDocument, PinExportRow, PinOptions } from './schemas.ts'

/** Builds the document of a pin that users see. */
export function documentOf(tree: Tree, pin: AgreedPin, nameOf: (peerId: string) => string): PinDocument {
  return {
    cid: pin.cid,
    name: pin.name,
    mode: pin.mode,
    replicationMin: pin.min,
    replicationMax: pin.max,
    allocations: [...pin.allocations],
    expires: pin.expires === undefined ? null : timeOf(pin.expires),
    ...namesOfPin(tree, pin),
    origins: [...pin.origins],
    owner: pin.owner,
    priority: pin.priority,
    created: timeOf(pin.created),
    names: namesOf([...pin.allocations, pin.owner], nameOf),
    ...shownClaims(asShown(tree, pin.cid, claimsOn(tree, pin))),
  }
}

/** The fields of a document that tell under which names the content is a version. */
export function namesOfPin(tree: Tree, pin: AgreedPin): Pick<PinDocument, 'metadata' | 'fileName' | 'added'> {
  const [noted, named] = [splitFileName(givenMetadata(pin)), shownNamesOn(tree, pin.cid)]
  if (named.length === 0) return noted
  const fileName = noted.fileName ?? named.find(([name]) => name !== pin.name)?.[0]
  const added = { ...Object.fromEntries(named.map(([name, time]) => [name, timeOf(time)])), ...noted.added }
  return { metadata: noted.metadata, ...(fileName !== undefined && { fileName }), added }
}

/** The field `claims` of a document. */
export function shownClaims(claims: readonly Claim[]): Pick<PinDocument, 'claims'> {
  return claims.every(({ by }) => by === OWNER) ? {} : { claims: claims.map(claimDocumentOf) }
}

/** The claims of an exported line. The format keeps those of names apart. */
export function exportedClaims(
  cid: string,
  metadata: AgreedPin['metadata'],
  claims: readonly Claim[],
): Pick<PinExportRow, 'owner' | 'names'> {
  if (isImplied(cid, { metadata, claims })) return {}
  const all = claims.map(claimDocumentOf)
  return { owner: all.filter(({ kind }) => kind !== 'name'), names: all.filter(({ kind }) => kind === 'name') }
}

export function claimDocumentOf({ by, mode, min, max, expires }: Claim): PinClaim {
  const { kind, id } = claimantOf(by)
  return {
    kind: kind as PinClaim['kind'],
    ...(id !== undefined && { id }),
    expires: expires === undefined ? null : timeOf(expires),
    mode,
    ...(min !== undefined && { replicationMin: min }),
    ...(max !== undefined && { replicationMax: max }),
  }
}

/** Reads a pin back from its document, as a node must that has no state. */
export function claimedPinOf({ name, metadata, origins, priority, claims, ...own }: PinDocument): ClaimedPin {
  const claimOf = ({ kind, id, mode, replicationMin: min, replicationMax: max, expires }: PinClaim): Claim => ({
    by: id === undefined ? kind : `${kind}:${id}`,
    ...termsOf({ mode, min, max, expires: expires === null ? undefined : Date.parse(expires) }),
  })
  return { name, metadata, origins, priority, claims: (claims ?? [{ ...own, kind: OWNER }]).map(claimOf) }
}

export function namesOf(peerIds: Iterable<string>, nameOf: (peerId: string) => string): Record<string, string> {
  return Object.fromEntries([...peerIds].map((peerId) => [peerId, nameOf(peerId)]))
}

/** Options that are absent stay as they are; a new pin gets the cell's defaults. */
export function pinRequestOf(options: PinOptions, now: number, peerIdOf = (member: string) => member): PinRequest {
  const { name, mode, replicationMin, replicationMax, allocations, expiresInSeconds, metadata, origins, priority } =
    options
  return {
    ...(name !== undefined && { name }),
    ...(mode !== undefined && { mode }),
    ...(replicationMin !== undefined && { min: replicationMin }),
    ...(replicationMax !== undefined && { max: replicationMax }),
    ...(allocations !== undefined && { allocations: allocations.map(peerIdOf) }),
    ...(expiresInSeconds !== undefined && {
      expires: expiresInSeconds === 'never' ? null : now + Math.round(expiresInSeconds * 1000),
    }),
    ...(metadata !== undefined && { metadata }),
    ...(origins !== undefined && { origins: [...origins] }),
    ...(priority !== undefined && { priority }),
  }
}

/** Numbers of copies are exported only where they were asked for: another cell has its own defaults. */
export function exportRowOf(pin: AgreedPin, claims: readonly Claim[]): PinExportRow {
  return {
    cid: pin.cid,
    ...(pin.name !== '' && { name: pin.name }),
    ...(pin.mode !== 'recursive' && { mode: pin.mode }),
    ...(pin.asked.min !== undefined && { replicationMin: pin.asked.min }),
    ...(pin.asked.max !== undefined && { replicationMax: pin.asked.max }),
    allocations: [...pin.allocations],
    ...(pin.expires !== undefined && { expires: timeOf(pin.expires) }),
    ...(Object.keys(pin.metadata).length > 0 && { metadata: { ...givenMetadata(pin) } }),
    ...(pin.origins.length > 0 && { origins: [...pin.origins] }),
    ...(pin.priority !== 0 && { priority: pin.priority }),
    created: timeOf(pin.created),
    ...exportedClaims(pin.cid, pin.metadata, claims),
  }
}

export function timeOf(ms: number): string {
  return new Date(ms).toISOString()
}

/** Pins are named by CIDs of version 1, so that content is not pinned again under its version 0. */
export function pinCidOf(cid: CID): string {
  return cid.toV1().toString()
}

/** Text that is not a CID stays as it is: the cell refuses it. */
export function pinCidOfText(text: string): string {
  try {
    return pinCidOf(parseCid(text))
  } catch {
    return text
  }
}
