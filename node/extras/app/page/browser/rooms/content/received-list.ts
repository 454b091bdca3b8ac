/** Asks what other owners share with this cell. This module draws nothing. */
import type { Received } from '../../../../../../mesh/shares/received.ts'
import type { listShares } from '../../../../../../mesh/shares/routes.ts'
import { get } from '../../api.ts'
import { listOtherCells } from '../chain/operators.ts'

/** The node reads all its pins for this list, so it is not asked while the mesh has one owner. */
export async function listReceived(signal: AbortSignal): Promise<Received | undefined> {
  if ((await listOtherCells(signal)).length === 0) return undefined
  return (await get<typeof listShares>('/api/v1/shares', { received: true }, signal)).received
}

/** The name under which another owner shares a file or a directory. */
export async function sharedNameOf(cid: string, signal: AbortSignal): Promise<string | undefined> {
  const received = await listReceived(signal).catch(() => undefined)
  return received?.rows.find(({ kind, name }) => kind === 'pin' && name === cid)?.label ?? undefined
}
