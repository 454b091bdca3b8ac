// Who outside the cell may read a pin. Each claim has its own audience (docs/features/sharing.md).
import { CID } from 'multiformats/cid'
import {
  isMemoryPin,
  pinOf,
  unconfirmed,
  type AgreedPin,
  type Claim,
  type Tree,
} from '../../../../consensus/cell-state/index.ts'
import { joinAudiences, MESH, PRIVATE, type Audience } from '../../../base/host/audience.ts'
import { audienceOfAll, shareOf, shares, type Share } from '../../../mesh/shares/index.ts'
import { claimsOn } from '../claims/claims-on.ts'
import { namesOn } from '../claims/version-claims.ts'
import { newestOfSet, readersOfVersion } from './name-readers.ts'
import { claimantOf, DAG_CBOR, OWNER, VERSIONS } from '../claims/claims.ts'
import { isHeldBack, wantedCopies } from '../copies/hosted.ts'
import { follows } from '../follow-commands.ts'
import { isEpochPin } from './marks.ts'
import { publicRootOf } from './public-marks.ts'

/** The codecs raw, dag-pb and dag-cbor. */
export const CODECS = [0x55, 0x70, 0x71]
const CID_IN_KEY = /\/(ba[a-z2-7]{20,})(?:\/|$)/
const NAME_IN_KEY = /^feature\/(?:names\/|shares\/name\/|pin-public\/@)(.+)$/

export interface Grant {
  reason: 'pin' | 'name' | 'all' | 'public' | 'copy' | 'hosted' | 'glyph' | 'snapshot' | 'release' | 'epochs'
  audience: Audience
  /** Only the root block may be read. */
  isDirect: boolean
  /** The claim of a hosted folder, whose versions have nearly all blocks in common. */
  scope?: string
}

/** Returns the share of the owner's claim, unless it was made for an earlier pin or has expired. */
function shareOfPin(tree: Tree, { cid, created }: AgreedPin, nowMs = 0): Share | undefined {
  const share = shareOf(tree, 'pin', cid)
  return share?.created === created && (share.expires ?? Infinity) > nowMs ? share : undefined
}

/** @param nowMs - claims that have expired by then are left out, although the cell has not removed them yet */
export function grantsOn(tree: Tree, pin: AgreedPin | undefined, nowMs = 0): Grant[] {
  if (pin === undefined) return []
  const claims = claimsOn(tree, pin).filter(({ expires = Infinity }) => expires > nowMs)
  const grants = claims.flatMap((claim) => grantsOfClaim(tree, pin, claim, nowMs))
  const hosts = joinAudiences(
    Array.from(wantedCopies(tree, pin.cid), ({ host }) => host).filter((host) => !isHeldBack(tree, pin.cid, host)),
  )
  grants.push({ reason: 'copy', audience: hosts, isDirect: pin.mode === 'direct' })
  const published = publicRootOf(tree, pin.cid, nowMs)
  if (published?.withheld?.length === 0)
    grants.push({ reason: 'public', audience: MESH, isDirect: published.mode === 'direct' })
  return grants.filter(({ audience }) => audience.length > 0)
}

function grantsOfClaim(tree: Tree, pin: AgreedPin, { by, mode }: Claim, nowMs: number): Grant[] {
  const { kind, id = '' } = claimantOf(by)
  const grant = (reason: Grant['reason'], audience: Audience): Grant => ({
    reason,
    audience,
    isDirect: mode === 'direct',
  })
  if (kind === 'glyph' || kind === 'update') return [grant(kind === 'update' ? 'release' : kind, MESH)]
  if (kind === 'name') return [grant('name', readersOfVersion(tree, id, pin.cid)), grant('all', audienceOfAll(tree))]
  if (by === VERSIONS) {
    const ofNames = namesOn(tree, pin.cid, 'set').map(({ name, number, terms }): Grant => {
      return {
        reason: 'name',
        audience: readersOfVersion(tree, name, pin.cid, number),
        isDirect: terms.mode === 'direct',
      }
    })
    return [...ofNames, grant('all', audienceOfAll(tree))]
  }
  if (kind === 'folder') return []
  if (kind === 'host') {
    const [tenant, folder] = id.split('/') as [string, string?]
    if (folder !== undefined) return [{ ...grant('hosted', [tenant]), scope: by }]
    return [grant('hosted', joinAudiences([tenant], shareOf(tree, 'tenant', tenant)?.audience ?? PRIVATE))]
  }
  if (by === OWNER && isEpochPin(pin)) return [grant('epochs', MESH)]
  // A snapshot is one block, and whoever may pin can give that name to other content.
  if (by === OWNER && isMemoryPin(pin))
    return pin.name.endsWith('snapshot') && pin.cid.startsWith(DAG_CBOR)
      ? [{ ...grant('snapshot', MESH), isDirect: true }]
      : []
  const share = by === OWNER ? shareOfPin(tree, pin, nowMs) : undefined
  const own = share && { ...grant('pin', share.audience), ...(share.isDirect && { isDirect: true }) }
  return [grant('all', audienceOfAll(tree)), ...(own ? [own] : [])]
}

/** Whether a root may be announced in the DHT, which all members read. */
export function isForMesh(tree: Tree, cid: string): boolean {
  return grantsOn(tree, pinOf(tree, cid)).some(({ audience }) => audience.includes(MESH[0]!))
}

/** Whether a record of the DHT, which has no codec, names a pin that is not shared with the mesh. */
export function isPrivateRoot(tree: Tree, { multihash }: CID): boolean {
  const pinned = CODECS.map((code) => `${CID.createV1(code, multihash)}`).filter(
    (cid) => pinOf(tree, cid) !== undefined,
  )
  return pinned.length > 0 && !pinned.some((cid) => isForMesh(tree, cid))
}

/** Returns the roots whose grants may have changed with these keys of the agreed state, or undefined if any may have. */
export function rootsChangedBy(tree: Tree, keys: readonly string[]): string[] | undefined {
  // A share that is confirmed after a restore opens the earlier versions of its name again.
  if (keys.some((key) => key.startsWith(shares.keyOf('all/')) || key.startsWith(unconfirmed.keyOf('name/'))))
    return undefined
  return keys.flatMap((key) => {
    const name = NAME_IN_KEY.exec(key)?.[1]
    const follow = name === undefined ? undefined : follows.get(tree, name)
    return [follow?.held, follow?.next, name && newestOfSet(tree, name), CID_IN_KEY.exec(key)?.[1]].filter(
      (cid) => typeof cid === 'string',
    )
  })
}
