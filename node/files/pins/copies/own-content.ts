// The content that a node keeps without its cell, which only that node knows of.
import { CID } from 'multiformats/cid'
import { code as RAW } from 'multiformats/codecs/raw'
import { elsewhere, kairos, suggest } from '../../../../protocols/shared/advice.ts'
import { someOf } from '../../../base/cli/text.ts'
import type { Going, Loss } from '../../../base/host/departure.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { checkStored } from './check-stored.ts'
import { waitForCopy } from './until-held.ts'

const MAX_FOUND = 100

export async function handInContent(node: NodeContext, { signal }: Going): Promise<Loss[]> {
  if (node.pins === undefined) return []
  const deferred = await node.pins.deferred.handIn()
  if (node.cellState !== undefined) return deferred
  return [...deferred, ...(await awaitHolders(node, signal)), ...(await findOwnPins(node, signal))]
}

async function isInCell(node: NodeContext, root: CID | string, signal: AbortSignal): Promise<boolean> {
  return (await checkStored(node, { cell: node.membership.self.cell, roots: [root] }, signal)).state === 'readable'
}

/** The cell has agreed on these pins of a light node, but their holders may still be fetching the blocks from here. */
async function awaitHolders(node: NodeContext, signal: AbortSignal): Promise<Loss[]> {
  const found: string[] = []
  for await (const cid of node.pins!.listAwaited?.() ?? []) {
    // One wait in vain is enough. A node that may not read pins cannot watch the holders, but can have them checked.
    if (found.length === 0) await waitForCopy(node.operations.pins, cid, signal).catch(() => signal.throwIfAborted())
    if (!(await isInCell(node, cid, signal)) && found.push(cid) === MAX_FOUND) break
  }
  if (found.length === 0) return []
  return [
    {
      message: `${node.membership.self.name} may have the only copy of ${someOf(found)}, which no holder has fetched yet`,
      remedy: `${kairos(`pin status ${found[0]}`)} says what the holders wait for`,
    },
  ]
}

/** A person has chosen to keep these from the cell, so they are not pinned there unasked. */
async function findOwnPins(node: NodeContext, signal: AbortSignal): Promise<Loss[]> {
  const found: string[] = []
  for (let after: string | null | undefined; after !== null && found.length < MAX_FOUND;) {
    const page = await node.operations.pins.list(
      { local: true },
      { limit: MAX_FOUND, ...(after && { after }) },
      ownWork(signal),
    )
    for (const { cid, name, fileName, mode } of page.pins) {
      const root = CID.parse(cid)
      // As a raw block, the root is checked without the blocks below it.
      const kept = mode === 'direct' ? CID.createV1(RAW, root.multihash) : root
      if ((await node.content.local.isStored(root)) && !(await isInCell(node, kept, signal)))
        found.push(name || fileName || cid)
    }
    after = page.next
  }
  if (found.length === 0) return []
  const { name } = node.membership.self
  return [
    {
      message: `${name} may have the only copy of ${someOf(found)}, which it has pinned for itself`,
      remedy: suggest`${elsewhere('pin ls', ['--local'])} on ${name} lists these pins; keep each with ${elsewhere('pin add', ['CID', '--wait'])} on a full node, or drop it with ${elsewhere('pin rm', ['CID'])} on ${name}`,
    },
  ]
}
