// The successor takes the old member's copies, and has them hashed.
import { setImmediate } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { pinOf, pins, pinsHeldBy, type AgreedPin } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { checkStored } from '../../../files/pins/index.ts'
import { isAway } from '../../../mesh/cell/index.ts'
import { checkedAt } from './decisions.ts'

const PAGE = 64
/** The pin is gone, or repair has given it all the holders that it may have. */
const SETTLED = new Set(['E_PIN_UNKNOWN', 'E_PIN_MAX'])

/** Reads each page from the present state, because an earlier state does not stay on the disk. */
export async function* pinPages({ cellState }: NodeContext, signal: AbortSignal): AsyncGenerator<AgreedPin[]> {
  for (let after: string | undefined; ; await setImmediate()) {
    signal.throwIfAborted()
    const page = pins(cellState!.tree, after).take(PAGE).toArray()
    if (page.length === 0) return
    after = page.at(-1)!.cid
    yield page
  }
}

/**
 * A successor that sleeps does not count towards a pin's maximum, so it can `add` its copy, and `drop` the old member's
 * after the removal. Any other must `move` the copy, and the old member keeps the blocks only until they are hashed here.
 */
export type Taking = 'add' | 'drop' | 'move'

export async function takeCopy(node: NodeContext, old: string, cid: string, taking: Taking): Promise<void> {
  const [cell, self] = [node.cellState!, node.membership.self.peerId]
  const pin = pinOf(cell.tree, cid)
  if (!pin?.allocations.includes(old) || pin.allocations.includes(self) !== (taking === 'drop')) return
  const change = { add: taking === 'drop' ? [] : [self], drop: taking === 'add' ? [] : [old] }
  try {
    await cell.submit({ type: 'pin-move', cid, revision: pin.revision, ...change })
  } catch (error) {
    if (codeOf(error) === 'E_PIN_CHANGED') return takeCopy(node, old, cid, taking)
    if (!SETTLED.has(codeOf(error))) throw error
  }
}

export async function takeCopies(node: NodeContext, old: string, taking: Taking, signal: AbortSignal): Promise<void> {
  if (pinsHeldBy(node.cellState!.tree, old) === 0) return
  for await (const page of pinPages(node, signal))
    await Promise.all(page.map(({ cid }) => takeCopy(node, old, cid, taking)))
}

interface Fault {
  reason: string
  /** No member that answers has the content, so waiting does not help. */
  isLost: boolean
}

/** @returns undefined if a pin does not depend on the old member */
export async function faultOf(
  node: NodeContext,
  old: string,
  pin: AgreedPin,
  signal: AbortSignal,
): Promise<Fault | undefined> {
  const { cell, peerId: successor } = node.membership.self
  const root = CID.parse(pin.cid)
  // As a raw block, the root is checked without the blocks below it.
  const top = CID.createV1(RAW, root.multihash)
  const check = (holders: string[], cid = pin.mode === 'direct' ? top : root) =>
    checkStored(node, { cell, roots: [cid], holders, countsSleepers: true }, signal)
  const holders = checkedAt(pin, { old, successor })
  if (holders.length === 0)
    return pin.allocations.includes(old) ? { reason: 'it has no other holder yet', isLost: false } : undefined
  const found = await check(holders)
  if (found.state === 'readable') return undefined
  // Only the new holders were asked, so a block that they lack may be whole elsewhere.
  const reason = found.state === 'unreadable' ? `the block ${found.block} has not arrived` : found.reason
  if (!isAway(node, old) && (await check([old], top)).state !== 'unreadable') return { reason, isLost: false }
  // The old member has nothing to give, so only content that another member has is worth waiting for.
  if (!holders.includes(successor)) return { reason, isLost: true }
  const others = pin.allocations.filter((peerId) => peerId !== old && peerId !== successor)
  return { reason, isLost: others.length === 0 || (await check(others)).state !== 'readable' }
}
