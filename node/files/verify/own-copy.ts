import { CID } from 'multiformats/cid'
import { backoffMs } from '../../../protocols/shared/backoff.ts'
import { sleep } from '../../../protocols/shared/pause.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork } from '../../base/http/caller.ts'
import type { CopyCheck } from './routes.ts'

/** After a repair, the pin is walked again before it counts as a copy. The check waits so long for that. */
const SETTLE_MS = 30_000

export function checkOf(cell: string, node: string, state: CopyCheck['state'], message = ''): CopyCheck {
  const nothing = { blocks: 0, bytes: 0, totalBlocks: 0, faults: 0, repaired: 0 }
  return { cell, node, state, ...nothing, message: message.slice(0, 512).toWellFormed() }
}

/** Hashes every block of this node's copy, and fetches those that are damaged or missing. */
export async function* checkOwnCopy(node: NodeContext, cid: string, signal: AbortSignal): AsyncGenerator<CopyCheck> {
  const [{ content, membership }, root] = [node, CID.parse(cid)]
  const [{ local }, { cell, name }] = [content, membership.self]
  const before = await local.get(root)
  if (before === undefined) return yield checkOf(cell, name, 'incomplete', 'it has not begun to fetch its copy')
  const found = { ...checkOf(cell, name, 'checking'), totalBlocks: before.blocks }
  const get = content.fetch([], { isRemote: true })
  let failure = ''
  for await (const row of local.verify(root, { repair: true, get, signal })) {
    Object.assign(found, { blocks: row.blocks, bytes: row.bytes })
    if (row.type === 'damaged' || row.type === 'missing') found.faults++
    if (row.type === 'repaired') found.repaired++
    if (row.type === 'failed') failure ||= row.message ?? ''
    if (row.type === 'progress') yield { ...found }
  }
  const ended = (state: CopyCheck['state'], why?: string): CopyCheck => ({
    ...found,
    state,
    message: checkOf(cell, name, state, why).message,
  })
  if (found.faults > found.repaired) return yield ended('damaged', failure)
  if (before.state !== 'pinned' && !before.wasWhole)
    return yield ended('incomplete', before.error?.message ?? 'it is still fetching its copy')
  if (found.faults > 0 || before.state !== 'pinned') await untilPinned(node, root, signal)
  const after = await local.get(root)
  if (after === undefined) return yield ended('incomplete', 'it has unpinned its copy meanwhile')
  if (after.mode !== before.mode || (before.state === 'pinned' && found.blocks < before.blocks))
    return yield ended('unchecked', 'its pin has changed during the check')
  yield ended(found.faults > 0 ? 'repaired' : 'whole')
}

/** Has the status of the pin agree with the check before it is reported. */
async function untilPinned({ content: { local }, operations }: NodeContext, root: CID, signal: AbortSignal) {
  const endsAt = performance.now() + SETTLE_MS
  for (let round = 0; performance.now() < endsAt; round++) {
    const state = (await local.get(root))?.state
    if (state === undefined || (state === 'pinned' && !local.isTracing)) return
    // The blocks are back, so a pin that has just failed need not wait for its next attempt.
    if (state === 'failed')
      await operations.pins.recover(`${root}`, { local: true }, ownWork(signal)).catch(() => undefined)
    await sleep(backoffMs(round, 20, 1000), signal)
  }
}
