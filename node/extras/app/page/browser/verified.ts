import { decodeExport, readEpoch } from '../../../../../consensus/light/file.ts'
import { equalBytes } from '../../../../../consensus/light/bytes.ts'
import { vouchFrom } from '../../../../../consensus/light/vouch.ts'
import { readSet } from '../../../../../consensus/light/wire.ts'
import type { Break } from '../../../../../consensus/chain/types.ts'
import { DEFAULT_TRUSTING_MS } from '../../../../../consensus/light/skip.ts'
import { verifyStrict } from '../../../../../consensus/light/strict.ts'
import { cidText, parseCid, type Checkpoint } from '../../../../../consensus/light/text.ts'
import { trustingMsIn } from '../../../../../consensus/light/trusting-period.ts'
import { verifyExport, type VerifiedExport } from '../../../../../consensus/light/verify-export.ts'
import type { exportEpoch, showTrust } from '../../../../mesh/chain/routes.ts'
import type { showId, showStatus } from '../../../../ops/status/routes.ts'
import { ApiError, bytes, get, isAway, refusalOf } from './api.ts'
import { keep, recall } from './kept.ts'
import { t } from './words.ts'
import { readTGlobal } from '../../../../../consensus/chain/headline.ts'

export interface VerifiedEpoch {
  height: number
  cid: string
  /** The id of the mesh. */
  mesh: string
  /** Part of the power that has signed it, 0 to 1. */
  signed: number
  /**
   * The epoch that was trusted on the node's word, and when, in Unix ms. It is null if all is verified from the
   * genesis.
   */
  since: { height: number; at: number } | null
  /** The last break of the chain. */
  recovery?: Break | undefined
  /** The mesh's trusting period in this epoch. */
  trustingMs?: number | undefined
  /** Its time and its encoded validators, unless they change with it. They verify a later epoch when this one is pruned. */
  signers?: { time: number; set: number[] } | undefined
}

/**
 * Verifies the newest epoch's certificate in this page: first from the genesis, and later from the last verified epoch,
 * even after a reload. The node is trusted for the mesh's id and, if the genesis is too old to prove anything, for one
 * epoch. The trusting period is that of the last verified epoch.
 */
export async function verifyNewest(): Promise<VerifiedEpoch> {
  const mesh = await meshOf()
  const before = recall<VerifiedEpoch>('trusted')?.value
  const anew = () => orElse(fromGenesis(mesh), () => fromNode(mesh))
  const newest = await (before?.mesh === mesh ? orElse(goOn(before), () => orElse(skipFrom(before), anew)) : anew())
  keep('trusted', newest)
  return newest
}

async function orElse(
  way: Promise<VerifiedEpoch | undefined>,
  next: () => Promise<VerifiedEpoch>,
): Promise<VerifiedEpoch> {
  try {
    return (await way) ?? next()
  } catch (error) {
    if (hasNoWay(error)) return next()
    throw refusalOf(error)
  }
}

/**
 * Whether verification cannot start from the genesis or the last verified epoch: it is too old, pruned, or before a
 * recovery.
 */
function hasNoWay(error: unknown): boolean {
  const { code = '' } = error as { code?: string }
  return ['E_LIGHT_TRUST_EXPIRED', 'E_LIGHT_OVERLAP', 'E_LIGHT_NOT_KEPT', 'E_LIGHT_RECOVERY'].includes(code)
}

async function goOn({ height, cid, mesh, since, trustingMs }: VerifiedEpoch): Promise<VerifiedEpoch> {
  const file = await bytes<typeof exportEpoch>('/api/v1/epochs/export', { from: height })
  const checkpoint = { height, cid: parseCid(cid)! }
  return told(verifyExport(file, { checkpoint, trustingMs, ...trustIn(mesh) }), since, trustingMs)
}

/** The node has pruned the last verified epoch, but the page still knows who signed it. */
async function skipFrom(before: VerifiedEpoch): Promise<VerifiedEpoch | undefined> {
  const file = await bytes<typeof exportEpoch>('/api/v1/epochs/export', {})
  const checkpoint = vouched(file, before)
  return (
    checkpoint && told(verifyExport(file, { checkpoint, ...trustIn(before.mesh) }), before.since, before.trustingMs)
  )
}

/** @returns the epoch of the file, if the validators of a verified epoch prove it */
function vouched(file: Uint8Array, known: VerifiedEpoch | undefined): Checkpoint | undefined {
  if (known?.signers === undefined) return undefined
  const { height, signers, recovery, trustingMs = DEFAULT_TRUSTING_MS } = known
  const [mesh, cid, next] = [parseCid(known.mesh)!, parseCid(known.cid)!, readSet(Uint8Array.from(signers.set))]
  const trusted = { mesh, cid, height, next, time: signers.time, recovered: recovery?.height }
  try {
    return vouchFrom(trusted, file, { trustingMs, now: Date.now(), verify: verifyStrict })
  } catch {
    return undefined
  }
}

async function fromGenesis(mesh: string): Promise<VerifiedEpoch> {
  const file = await bytes<typeof exportEpoch>('/api/v1/epochs/export', {})
  return told(verifyExport(file, trustIn(mesh)), null)
}

async function fromNode(mesh: string): Promise<VerifiedEpoch> {
  const { chain } = await get<typeof showStatus>('/api/v1/status', {})
  const { height } = chain
  const file = await bytes<typeof exportEpoch>('/api/v1/epochs/export', { height, from: height })
  const checkpoint = { height, cid: parseCid(chain.cid)! }
  return told(verifyExport(file, { checkpoint, ...trustIn(mesh) }), { height, at: Date.now() })
}

const trustIn = (mesh: string) => ({ mesh: parseCid(mesh), now: Date.now() })

function told(verified: VerifiedExport, since: VerifiedEpoch['since'], lastTrustingMs?: number): VerifiedEpoch {
  const { header, cid, mesh, content } = verified
  const isSameSet = equalBytes(header.validators, header.nextValidators)
  return {
    height: header.height,
    cid: cidText(cid),
    mesh: cidText(mesh),
    signed: signedPartOf(verified),
    since,
    recovery: header.recovery,
    trustingMs: trustingMsIn(content.state) ?? lastTrustingMs,
    signers: isSameSet ? { time: header.time, set: [...content.validators] } : undefined,
  }
}

/** The contents of an exported epoch that the user has supplied. */
export interface CheckedFile {
  height: number
  /** Part of the power that has signed it, 0 to 1. */
  signed: number
  /** The name of the mesh. */
  mesh: string
  /** Unix ms */
  time: number
  cid: string
  /** Each T_global that the epoch signs. */
  tGlobals: NonNullable<ReturnType<typeof readTGlobal>>[]
  /** Whether the genesis is too old to prove the epoch, which is then trusted because the node has the same one. */
  byNode: boolean
  /** The last break of the chain before it. */
  recovery: Break | undefined
}

/** @throws {ApiError} why the file proves nothing about this mesh */
export async function checkFile(file: Blob): Promise<CheckedFile> {
  const [mesh, content] = [await meshOf(), new Uint8Array(await file.arrayBuffer())]
  try {
    const { verified, byNode } = await verifyFile(content, mesh)
    const { height, time } = verified.header
    return {
      height,
      time,
      mesh: verified.name,
      cid: cidText(verified.cid),
      tGlobals: (['sensors', 'clocks'] as const).flatMap((source) => readTGlobal(verified.header, source) ?? []),
      signed: signedPartOf(verified),
      byNode,
      recovery: verified.header.recovery,
    }
  } catch (error) {
    const refusal = refusalOf(error)
    if (refusal.code !== 'E_LIGHT_FILE') throw refusal
    throw new ApiError(
      refusal.code,
      t('This file is not an exported epoch, or it is damaged or too new.'),
      t('Get it again from its source'),
    )
  }
}

async function verifyFile(content: Uint8Array, mesh: string): Promise<{ verified: VerifiedExport; byNode: boolean }> {
  const last = await verifyNewest().catch(() => recall<VerifiedEpoch>('trusted')?.value)
  const known = last?.mesh === mesh ? last : undefined
  try {
    return { verified: verifyExport(content, { trustingMs: known?.trustingMs, ...trustIn(mesh) }), byNode: false }
  } catch (error) {
    if (!hasNoWay(error)) throw error
    const same = await ofNode(readEpoch(decodeExport(content)).header.height)
    const checkpoint = same ?? vouched(content, known)
    if (checkpoint === undefined) throw error
    const byNode = same !== undefined
    return { verified: verifyExport(content, { checkpoint, ...trustIn(mesh) }), byNode }
  }
}

/** @returns undefined if the node no longer has an epoch of that height, or does not answer */
async function ofNode(height: number): Promise<Checkpoint | undefined> {
  const known = await get<typeof showTrust>('/api/v1/epochs/trust', { height }).catch(() => undefined)
  return known?.cid == null ? undefined : { height, cid: parseCid(known.cid)! }
}

function signedPartOf({ signedPower, totalPower }: VerifiedExport): number {
  return Number(signedPower) / Number(totalPower)
}

/** This also works without the node, if its answer was stored earlier. */
async function meshOf(): Promise<string> {
  try {
    const { meshId } = await get<typeof showId>('/api/v1/id', {})
    keep('mesh', meshId)
    return meshId
  } catch (error) {
    const before = isAway(error) ? recall<string>('mesh') : undefined
    if (before === undefined) throw error
    return before.value
  }
}
