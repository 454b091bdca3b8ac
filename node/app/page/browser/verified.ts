import { decodeExport, readEpoch } from '../../../../consensus/light/file.ts'
import {
  cidText,
  parseCid,
  verifyExport,
  type Break,
  type Checkpoint,
  type VerifiedExport,
} from '../../library/verify.ts'
import type { exportEpoch, showEpoch } from '../../../mesh/chain/routes.ts'
import type { showId, showStatus } from '../../../ops/status/routes.ts'
import { bytes, get, isAway, refusalOf } from './api.ts'
import { keep, recall } from './kept.ts'

const Q30_ONE = 2 ** 30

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
}

/**
 * Verifies the newest epoch's certificate in this page: first from the genesis, and later from the last verified epoch,
 * even after a reload. The node is trusted for the mesh's id and, if the genesis is too old to prove anything, for one
 * epoch.
 */
export async function verifyNewest(): Promise<VerifiedEpoch> {
  const mesh = await meshOf()
  const before = recall<VerifiedEpoch>('trusted')?.value
  const anew = () => orElse(fromGenesis(mesh), () => fromNode(mesh))
  const newest = await (before?.mesh === mesh ? orElse(goOn(before), anew) : anew())
  keep('trusted', newest)
  return newest
}

async function orElse(way: Promise<VerifiedEpoch>, next: () => Promise<VerifiedEpoch>): Promise<VerifiedEpoch> {
  try {
    return await way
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

async function goOn({ height, cid, mesh, since }: VerifiedEpoch): Promise<VerifiedEpoch> {
  const file = await bytes<typeof exportEpoch>('/api/v1/epochs/export', { from: height })
  return told(verifyExport(file, { checkpoint: { height, cid: parseCid(cid)! }, ...trustIn(mesh) }), since)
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

function told(verified: VerifiedExport, since: VerifiedEpoch['since']): VerifiedEpoch {
  const { header, cid, mesh } = verified
  return {
    height: header.height,
    cid: cidText(cid),
    mesh: cidText(mesh),
    signed: signedPartOf(verified),
    since,
    recovery: header.recovery,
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
  collapsed: boolean
  magnitudeSquared: number
  /** Whether the genesis is too old to prove the epoch, which is then trusted because the node has the same one. */
  byNode: boolean
  /** The last break of the chain before it. */
  recovery: Break | undefined
}

/** @throws {ApiError} why the file proves nothing about this mesh */
export async function checkFile(file: Blob): Promise<CheckedFile> {
  const [mesh, content] = [await meshOf(), new Uint8Array(await file.arrayBuffer())]
  try {
    const verified = await verifyFile(content, mesh)
    const { height, time, decision, t } = verified.header
    return {
      height,
      time,
      mesh: verified.name,
      collapsed: decision.collapsed,
      magnitudeSquared: (t[0] / Q30_ONE) ** 2 + (t[1] / Q30_ONE) ** 2,
      signed: signedPartOf(verified),
      byNode: verified.trust === 'checkpoint',
      recovery: verified.header.recovery,
    }
  } catch (error) {
    throw refusalOf(error)
  }
}

async function verifyFile(content: Uint8Array, mesh: string): Promise<VerifiedExport> {
  try {
    return verifyExport(content, trustIn(mesh))
  } catch (error) {
    const checkpoint = hasNoWay(error) ? await ofNode(readEpoch(decodeExport(content)).header.height) : undefined
    if (checkpoint === undefined) throw error
    return verifyExport(content, { checkpoint, ...trustIn(mesh) })
  }
}

/** @returns undefined if the node no longer has an epoch of that height, or does not answer */
async function ofNode(height: number): Promise<Checkpoint | undefined> {
  const epoch = await get<typeof showEpoch>('/api/v1/epochs/show', { height }).catch(() => undefined)
  return epoch && { height, cid: parseCid(epoch.cid)! }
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
