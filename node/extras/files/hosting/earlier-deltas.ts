import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { staysPut } from '../../../files/pins/index.ts'
import { sharedContent } from '../../../files/shared-content/index.ts'
import { isHeld } from './tenant-edit.ts'
import type { Tenants } from './tenants.ts'

const MAX_DELTAS = 1024
const MAX_READ_BYTES = 67_108_864

/**
 * A folder's root is a chain of versions. When it does not fit, the host takes those before it, oldest first, so that one
 * large file does not cost the earlier ones their copy.
 *
 * @throws {CodedError} E_HOST_FULL at the first version that does not fit
 */
export async function admitEarlierDeltas(
  node: NodeContext,
  tenants: Tenants,
  { cell, subject, root, from }: { cell: string; subject: string; root: string; from: string },
  signal: AbortSignal,
): Promise<void> {
  const [{ cellState }, get] = [node, (await node.load(sharedContent)).suppliedBy(from, cell)]
  const earlier: string[] = []
  let next: CID | null = CID.parse(root)
  for (let read = 0, readBytes = 0; next !== null && !isHeld(cellState!.tree, cell, subject, String(next)); read++) {
    if (next.code !== dagCbor.code || read === MAX_DELTAS || readBytes > MAX_READ_BYTES) return
    const bytes: Uint8Array = await get(next, signal)
    const { version, previous } = dagCbor.decode<{ version?: unknown; previous?: unknown }>(bytes)
    if (read > 0 && typeof version === 'string') earlier.unshift(String(next))
    readBytes += bytes.length
    next = CID.asCID(previous)
  }
  for (const [index, cid] of earlier.entries()) {
    await tenants.admit(cell, subject, cid, from, signal)
    const covered = earlier[index - 1]
    if (covered === undefined) continue
    await tenants.edit(cell, (edit) => {
      const areHeld = [cid, covered].every((one) => isHeld(edit.tree, cell, subject, one))
      // A delta that other members hold stays until the next head releases it.
      if (areHeld && staysPut(edit.tree, covered, cid)) edit.drop(subject, covered)
    })
  }
}
