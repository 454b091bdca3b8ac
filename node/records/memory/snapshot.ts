import { CID } from 'multiformats/cid'
import { cidOf } from '../../../consensus/chain/index.ts'
import { encode } from '../../../protocols/shared/dag-cbor.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { sign } from '../../../protocols/shared/signature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand } from '../../base/http/rights.ts'
import { isCellAway, waitForCopy } from '../../files/pins/index.ts'
import { notInCell } from '../../mesh/cell/index.ts'
import { phaseEntry, readEntry, type PinnedMemory, type TakenSnapshot } from '../journal/index.ts'
import { blockCodec, SNAPSHOT_DOMAIN } from './format.ts'
import { memoryPinOptions, pinMemory, withBlocks } from './roots.ts'

/** The node signs the block itself, because an inclusion proof would show the hashes of calls, which can be guessed. */
export async function pinSnapshot(
  node: NodeContext,
  { entry, ...taken }: TakenSnapshot,
  asker: Asker,
): ReturnType<PinnedMemory['pinSnapshot']> {
  const body = {
    v: 1,
    kind: 'snapshot',
    ...taken,
    name: node.membership.self.name,
    phase: phaseEntry.parse(readEntry(entry)),
  } as const
  const bytes = blockCodec.encode({ ...body, signature: await sign(node.privateKey, SNAPSHOT_DOMAIN, encode(body)) })
  const cid = CID.decode(cidOf(bytes))
  try {
    await withBlocks(node, async (put) => {
      await put(cid.code, bytes)
      demand(asker.caller, 'pin.write', ALL_RESOURCES)
      try {
        requireCell(node)
        await pinMemory(node, cid, 'snapshot', asker)
      } catch (error) {
        if (!isCellAway(error)) throw error
        await node.pins?.deferred.keep(`${cid}`, memoryPinOptions('snapshot'), asker)
        throw new CodedError(codeOf(error), `${messageOf(error)}; this node keeps the snapshot, and pins it later`)
      }
    })
    const reason = await waitForCopy(node.operations.pins, `${cid}`, asker.signal)
    return { cid: `${cid}`, isPinned: reason === undefined, ...(reason !== undefined && { reason }) }
  } catch (error) {
    return { cid: `${cid}`, isPinned: false, reason: messageOf(error) }
  }
}

function requireCell(node: NodeContext): void {
  const { cell, membership } = node
  if (cell === undefined && membership.self.role !== 'light') throw notInCell(node)
  if (cell?.status.absent.length && !cell.status.hasQuorum)
    throw new CodedError('E_NO_QUORUM', 'the cell has no quorum')
}
