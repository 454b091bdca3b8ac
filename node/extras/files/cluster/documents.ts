import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import { asKuboAdds } from '../kubo/index.ts'
import type { PinDocument, PinOptions, PinStatusDocument } from '../../../files/pins/index.ts'
import type * as endpoint from './endpoints.ts'

/** Go's zero time, which stands for "never". */
const NEVER = '0001-01-01T00:00:00Z'
/** The pinset has only CIDs of version 1. This key of the metadata lets lists spell a CID as the client did. */
const VERSION_KEY = 'cid-version'
const UNIT_SECONDS: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1, ms: 0.001 }

type PinParams = Pick<
  ParamsOf<typeof endpoint.pin>,
  | 'name'
  | 'mode'
  | 'replication'
  | 'replication-min'
  | 'replication-max'
  | 'user-allocations'
  | 'expire-at'
  | 'expire-in'
>

/** Translates Cluster's options of a pin. The route that gets them validates them. */
export function pinOptionsOf(given: PinParams, now: number, isV0: boolean): Omit<PinOptions, 'follows'> {
  const { name, mode, replication, 'user-allocations': allocations } = given
  const [min, max] = [replication || given['replication-min'], replication || given['replication-max']]
  const metadata = Object.entries(given).flatMap(([key, value]) =>
    key.startsWith('meta-') ? [[key.slice(5), String(value)] as const] : [],
  )
  if (isV0) metadata.push([VERSION_KEY, '0'])
  return {
    ...(name !== '' && { name }),
    ...(mode !== '' && { mode }),
    ...(min !== 0 && { replicationMin: min }),
    ...(max !== 0 && { replicationMax: max }),
    ...(allocations.length > 0 && { allocations }),
    ...(metadata.length > 0 && { metadata: Object.fromEntries(metadata) }),
    expiresInSeconds: expiryOf(given, now),
  }
}

function expiryOf({ 'expire-at': at, 'expire-in': within }: PinParams, now: number): number | 'never' {
  const hasTime = at !== '' && at !== NEVER
  if (!hasTime && within === '') return 'never'
  const seconds = hasTime ? (Date.parse(at) - now) / 1000 : secondsIn(within)
  if (seconds > 0) return Math.ceil(seconds)
  throw new CodedError('E_PARAMETER', 'expire-at must be a time in the future, and expire-in a duration such as 1h30m')
}

function secondsIn(duration: string): number {
  const parts = [...duration.matchAll(/(\d+(?:\.\d+)?)(ms|[hms])/gy)]
  if (parts.map(([part]) => part).join('') !== duration) return Number.NaN
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_SECONDS[unit!]!, 0)
}

export function listedCid({ cid, metadata }: PinDocument): string {
  return metadata[VERSION_KEY] === '0' ? asKuboAdds(cid) : cid
}

function metadataOf({ metadata }: PinDocument): Record<string, string> {
  return Object.fromEntries(Object.entries(metadata).filter(([key]) => key !== VERSION_KEY))
}

/** @param cid - as the client spelled it */
export function clusterPin(pin: PinDocument, cid = listedCid(pin)) {
  return {
    cid,
    name: pin.name,
    mode: pin.mode,
    type: 'pin',
    replication_factor_min: pin.replicationMin,
    replication_factor_max: pin.replicationMax,
    allocations: pin.allocations,
    user_allocations: null,
    expire_at: pin.expires ?? NEVER,
    metadata: metadataOf(pin),
    origins: pin.origins,
    max_depth: pin.mode === 'direct' ? 0 : -1,
    shard_size: 0,
    pin_update: null,
    reference: null,
    timestamp: pin.created,
  }
}

type Copy = Pick<PinStatusDocument['copies'][number], 'peerId' | 'name' | 'status' | 'since' | 'reason' | 'attempts'>

/** @param pin - undefined for a CID that is not pinned */
export function clusterStatus(cid: string, copies: readonly Copy[], pin: PinDocument | undefined) {
  const peers = copies.map(({ peerId, name, status, since, reason, attempts }) => {
    const error = status.endsWith('_error') ? (reason?.message ?? '') : ''
    const ids = { peername: name, ipfs_peer_id: peerId, ipfs_peer_addresses: [] }
    return [peerId, { ...ids, status, timestamp: since, error, attempt_count: attempts, priority_pin: false }] as const
  })
  const { name = '', allocations = [], origins = [], created = NEVER } = pin ?? {}
  const metadata = pin === undefined ? null : metadataOf(pin)
  return { cid, name, allocations, origins, created, metadata, peer_map: Object.fromEntries(peers) }
}
