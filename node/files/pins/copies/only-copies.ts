import { peerIdFromString } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import { isDraining, pinsHeldBy, seats } from '../../../../consensus/cell-state/index.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../protocols/shared/pause.ts'
import { shellWord, someOf } from '../../../base/cli/text.ts'
import type { Going, Loss } from '../../../base/host/departure.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { namesOf } from '../../../mesh/cell/index.ts'
import { EPOCH_PIN_NAME } from '../marks/marks.ts'
import type { PinStatusDocument } from '../schemas.ts'

const MAX_FOUND = 100
/** The other holders of a new pin get this many seconds to finish their copies. */
const PATIENCE_S = 3
/** A drain ends when nothing has moved for this long. */
const STALL_MS = 15_000

/** Drains a running member until others confirm a copy of each pin that it may hold. @returns the pins that are left */
export async function moveOnlyCopies(
  node: NodeContext,
  peerId: string,
  { signal, ifStays, isRunning }: Required<Going> & { isRunning: boolean },
): Promise<Loss[]> {
  const cell = node.cellState!
  // A node that leaves moves all its copies by itself.
  if (peerId === node.membership.self.peerId || !seats(cell.tree).some((seat) => seat.peerId === peerId)) return []
  let found = await findOnlyCopies(node, peerId, signal)
  for (let waited = 0; waited < PATIENCE_S && found.length > 0; waited++) {
    await sleep(1000, signal)
    found = await findOnlyCopies(node, peerId, signal)
  }
  if (found.length > 0 && isRunning && !isDraining(cell.tree, peerId)) {
    // This fails without a quorum, and `doctor` then names the member that is still drained.
    ifStays.defer(() => node.cell!.drain(peerId, false).catch(() => undefined))
    await node.cell!.drain(peerId, true)
  }
  const seen = new Set<string>()
  for (let since = performance.now(); isRunning && found.length > 0 && performance.now() - since < STALL_MS;) {
    await sleep(1000, signal)
    found = await findOnlyCopies(node, peerId, signal)
    const bytes = found.flatMap(({ copies }) => copies).reduce((sum, { progress }) => sum + (progress?.bytes ?? 0), 0)
    const state = [pinsHeldBy(cell.tree, peerId), found.length, found[0]?.cid, bytes].join()
    if (!seen.has(state)) since = performance.now()
    seen.add(state)
  }
  if (found.length === 0) return []
  const pins = someOf(found.map(({ name, fileName, cid }) => name || fileName || cid))
  const word = shellWord(namesOf(node)(peerId))
  const remedy = isRunning
    ? `${kairos(`pin status ${found[0]!.cid}`)} and ${kairos('pin plan')} say why no other member takes a copy`
    : `start the members that ${kairos(`pin status ${found[0]!.cid}`)} names`
  return [{ message: `${word} may have the only copy of ${pins}`, remedy }]
}

async function findOnlyCopies(node: NodeContext, peerId: string, signal: AbortSignal): Promise<PinStatusDocument[]> {
  const found: PinStatusDocument[] = []
  for (let after: string | null | undefined; after !== null && found.length < MAX_FOUND;) {
    const page = { limit: 1000, local: false, ...(after !== undefined && { after }) }
    const { statuses, next } = await node.operations.pins.statuses({ withMemory: true }, page, ownWork(signal))
    const depends = await Promise.all(statuses.map((status) => dependsOn(node, status, peerId, signal)))
    found.push(...statuses.filter((_, at) => depends[at]))
    after = next
  }
  return found
}

/**
 * Every full node has the epochs in its chain. A member may have content that is not allocated to it, because it has
 * added that content, or because repair has taken its pins while it was away.
 */
async function dependsOn(
  { content, network }: NodeContext,
  { cid, name, copies }: PinStatusDocument,
  peerId: string,
  signal: AbortSignal,
): Promise<boolean> {
  if (EPOCH_PIN_NAME.test(name) || copies.some((copy) => copy.peerId !== peerId && copy.status === 'pinned'))
    return false
  const own = copies.find((copy) => copy.peerId === peerId)?.status
  if (own === 'pin_error') return false
  const isAway = (): boolean => network.libp2p.getConnections(peerIdFromString(peerId)).length === 0
  if (own === 'pinned' || own === 'cluster_error' || isAway()) return true
  const get = content.fetch([], { members: [peerId], isReadOnly: true, maySearch: () => false })
  return get(CID.parse(cid), signal).then(
    () => true,
    (error: unknown) => codeOf(error) !== 'E_CONTENT_NOT_FOUND' || isAway(),
  )
}
