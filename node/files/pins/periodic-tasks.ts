import { pinOf, isSpaceNews, spaceOf } from '../../../consensus/cell-state/index.ts'
import type { PinsetIndex } from './pinset-index.ts'
import type { PinCell } from './ports.ts'

/** Pins that one command expires. */
const EXPIRED_AT_ONCE = 64

/** Has the cell remove expired pins; the time in the command decides which are. @returns how many were sent */
export async function expirePins(cell: PinCell, pinsetIndex: PinsetIndex, now: number): Promise<number> {
  const cids: string[] = []
  for await (const { cid } of pinsetIndex.find({ by: 'expires', to: now })) {
    const pin = pinOf(cell.tree, cid)
    if (pin?.expires !== undefined && pin.expires <= now) cids.push(cid)
    if (cids.length === EXPIRED_AT_ONCE) break
  }
  if (cids.length > 0) await cell.submit({ type: 'pins-expire', cids })
  return cids.length
}

/** Tells the cell the free space of this node when that has changed by a tenth. @returns whether it did */
export async function reportSpace(
  cell: Pick<PinCell, 'tree' | 'submit'>,
  self: string,
  measure: () => Promise<{ freeBytes: number; totalBytes: number }>,
): Promise<boolean> {
  const now = await measure()
  if (!isSpaceNews(spaceOf(cell.tree, self), now)) return false
  await cell.submit({ type: 'space-set', peerId: self, ...now })
  return true
}
