import { EVERYWHERE } from '../../../../consensus/cell-state/index.ts'
import type { PinCopy, PinStatusDocument } from '../schemas.ts'
import { isPinnedWhereAwake } from '../wait.ts'

/** In at least `min` failure domains, or at all of its holders where these are fewer. */
export function isHeldEnough(status: PinStatusDocument): boolean {
  const { copies, pinned, replicationMin } = status
  if (pinned === 0) return false
  if (replicationMin !== EVERYWHERE && pinned >= replicationMin) return true
  return replicationMin === EVERYWHERE ? isPinnedWhereAwake(status) : copies.every((copy) => copy.status === 'pinned')
}

export function pinnedCopies({ copies }: Pick<PinStatusDocument, 'copies'>): PinCopy[] {
  return copies.filter(({ status }) => status === 'pinned')
}

/** Whether a pin is held enough without some of its pinned copies. Each of them is taken for a failure domain. */
export function isHeldWithout(status: PinStatusDocument, peerIds: readonly string[]): boolean {
  const copies = status.copies.map((copy) =>
    peerIds.includes(copy.peerId) ? { ...copy, status: 'pin_error' as const } : copy,
  )
  const left = pinnedCopies({ copies })
  const pinned = left.some(({ sleeps }) => !sleeps) ? status.pinned - (pinnedCopies(status).length - left.length) : 0
  return isHeldEnough({ ...status, copies, pinned: Math.max(0, pinned) })
}
