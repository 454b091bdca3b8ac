// Any number of versions may have the same bytes, and a pin has room for few claims. So all versions of a CID share one
// stored claim, whose terms follow from an index of those versions. The commands of names call the functions that take
// a draft, so those must stay deterministic and must never change their effect.
import { z } from 'zod'
import {
  askedOf,
  entries,
  MAX_CLAIMS,
  MAX_VALUE_BYTES,
  metadataSchema,
  pinOf,
  preparePinChanges,
  storedClaims,
  strongestTerms,
  termsSchema,
  versionOfPin,
  type Claim,
  type Draft,
  type Result,
  type Terms,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { claimsOn } from './claims-on.ts'
import {
  described,
  isImplied,
  OWNER,
  termsOf,
  VERSIONS,
  withOwnersJoined,
  type ClaimedPin,
  type Description,
  type PinRequest,
} from './claims.ts'
import { givenMetadata } from '../marks/marks.ts'

const claimSchema = z.strictObject({
  name: z.string(),
  number: z.int(),
  time: z.int(),
  terms: termsSchema,
  /** The version has been the newest of a set name, so other cells may have a right to it. */
  isSet: z.boolean(),
  /** The limited member that has added it. */
  claimant: z.string().exactOptional(),
})
/** One version's claim on its content. */
export type VersionClaim = z.output<typeof claimSchema>
const claimRecord = defineCodec('state claim of a version', MAX_VALUE_BYTES, claimSchema)

export const VERSION_CLAIMS = 'version-claim/'
/** A document shows this many names of a pin. */
const MAX_SHOWN = 16
/** The number of parts that the keys of versions with the same copies have in common, and those of one name. */
const [BY_COPIES, BY_NAME] = [3, 5]

/** Sorts greater numbers first. */
export const descending = (value: number): string => String(Number.MAX_SAFE_INTEGER - value).padStart(16, '0')

function keyOf(cid: string, id: string, { isSet, terms, number }: VersionClaim): string {
  const { mode, min = '', max = '', expires = Number.MAX_SAFE_INTEGER } = terms
  const copies = [isSet ? 'set' : 'added', mode[0], min, max].join()
  return `${VERSION_CLAIMS}${cid}/${copies}/${descending(expires)}/${id}/${descending(number)}`
}

type Kind = 'added' | 'set' | ''

/** Yields the first claim of each group of keys, and skips the rest of that group. */
function* firstOfEach(tree: Tree, cid: string, kind: Kind, parts: number): Generator<VersionClaim> {
  const prefix = `${VERSION_CLAIMS}${cid}/${kind}`
  for (let from = prefix; ;) {
    const { value } = entries(tree, { prefix, from }).next()
    if (value === undefined) return
    yield claimRecord.decode(value[1])
    // "0" is the character after "/".
    from = `${value[0].split('/', parts).join('/')}0`
  }
}

export function* versionClaimsOn(tree: Tree, cid: string): Generator<VersionClaim> {
  for (const [, value] of entries(tree, { prefix: `${VERSION_CLAIMS}${cid}/` })) yield claimRecord.decode(value)
}

/** Yields each name's newest version with this content. A name comes again for each of its other terms. */
export function namesOn(tree: Tree, cid: string, kind: Kind = ''): Generator<VersionClaim> {
  return firstOfEach(tree, cid, kind, BY_NAME)
}

/** Returns terms that satisfy all versions of a CID, or undefined if it has none. */
export function termsOfVersions(tree: Tree, cid: string, kind: Kind = ''): Terms | undefined {
  const all = Array.from(firstOfEach(tree, cid, kind, BY_COPIES), ({ terms }) => terms)
  return all.length === 0 ? undefined : strongestTerms(all)
}

/** What a request leaves open stays as the versions with this content have it, so that a new claim raises nothing unasked. */
export function besideVersions(tree: Tree, cid: string, request: PinRequest): PinRequest {
  const terms = termsOfVersions(tree, cid)
  if (terms === undefined) return request
  const { mode: _mode, ...inherited } = termsOf({ ...terms, ...askedOf(request, terms) })
  return { ...inherited, ...request }
}

/** People see the versions of added names as a part of the owner's claim, and each set name as a claim of its own. */
export function asShown(tree: Tree, cid: string, claims: readonly Claim[]): Claim[] {
  if (!claims.some(({ by }) => by === VERSIONS)) return [...claims]
  const added = termsOfVersions(tree, cid, 'added')
  const set = namesOn(tree, cid, 'set').take(MAX_SHOWN)
  const all = [
    ...claims.filter(({ by }) => by !== VERSIONS),
    ...set.map(({ name, terms }) => ({ ...terms, by: `name:${name}` })),
    ...(added === undefined ? [] : [{ ...added, by: OWNER }]),
  ]
  const joined = Array.from(
    Map.groupBy(withOwnersJoined(all), ({ by }) => by),
    ([by, same]) => ({ ...strongestTerms(same), by }),
  )
  return joined.sort((a, b) => (a.by < b.by ? -1 : 1))
}

/** Returns some names of a pin, each with the time at which it last got this content. */
export function shownNamesOn(tree: Tree, cid: string): [name: string, time: number][] {
  return Array.from(namesOn(tree, cid).take(MAX_SHOWN), ({ name, time }): [string, number] => [name, time]).sort(
    ([, a], [, b]) => a - b,
  )
}

/** @param id - the name as it is spelt in keys */
export function noteVersionClaim(draft: Draft, cid: string, id: string, claim: VersionClaim): void {
  draft.set(keyOf(cid, id, claim), claimRecord, claim)
}

export function forgetVersionClaim(draft: Draft, cid: string, id: string, claim: VersionClaim): void {
  draft.delete(keyOf(cid, id, claim))
}

interface Repin {
  /** The node that has received the request. Without it, content that has no pin gets none. */
  owner?: string
  description?: Description | undefined
  /** Other claims, which the versions take over. */
  ends?: readonly string[]
}

/** Makes a pin match its versions. It unpins content whose last claim has ended. */
export function repin(draft: Draft, cid: string, { owner, description, ends = [] }: Repin = {}): Result {
  const { tree } = draft
  const [known, terms] = [pinOf(tree, cid), termsOfVersions(tree, cid)]
  if (known === undefined && owner === undefined) return { ok: true }
  const stored = known === undefined ? [] : storedClaims(tree, known)
  const others = (known === undefined || stored.length > 0 ? stored : claimsOn(tree, known)).filter(
    ({ by }) => by !== VERSIONS && !ends.includes(by),
  )
  const claims = terms === undefined ? others : [...others, { ...terms, by: VERSIONS }]
  if (claims.length > MAX_CLAIMS) return { ok: false, code: 'E_FEATURE_FULL' }
  const before: ClaimedPin | undefined = known && { ...known, metadata: givenMetadata(known), claims: others }
  const { name, metadata, origins, priority } =
    before && !description ? before : described(before, description ?? {}, OWNER)
  if (!metadataSchema.safeParse(metadata).success) return { ok: false, code: 'E_COMMAND_MALFORMED' }
  const pin = claims.length > 0 && {
    cid,
    owner: owner ?? known!.owner,
    name,
    metadata,
    origins: [...origins],
    priority,
    allocations: [...(description?.allocations ?? [])],
    ...strongestTerms(claims),
  }
  const change = {
    cid,
    was: versionOfPin(tree, cid),
    pin: pin || null,
    claims: isImplied(cid, { metadata, claims }) ? [] : claims,
  }
  const write = preparePinChanges(draft, [change])
  return typeof write === 'function' ? write() : write
}
