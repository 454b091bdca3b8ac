import type { CID } from 'multiformats/cid'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { GetBlock } from '../../../files/content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'

/** Returns a block from the store or the mesh, or undefined if nobody has sent it in time. */
export async function fromMesh(
  { content, network }: NodeContext,
  cid: CID,
  { get, timeoutMs, signal }: { get: GetBlock; timeoutMs: number; signal: AbortSignal },
): Promise<Uint8Array | undefined> {
  const stored = await content.stored(cid, 'checksum')
  if (stored !== undefined || network.libp2p.getPeers().length === 0) return stored
  const timeout = AbortSignal.timeout(timeoutMs)
  return get(cid, anySignal([signal, timeout])).catch((error: unknown) => {
    signal.throwIfAborted()
    if (timeout.aborted || codeOf(error) === 'E_CONTENT_NOT_FOUND') return undefined
    throw error
  })
}

/** Asking outside tells a stranger the CID, so the mesh gets this long to answer first. */
export const MESH_FIRST_MS = 1000
