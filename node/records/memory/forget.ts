import { CID } from 'multiformats/cid'
import { execute, isMemoryPin, pinOf } from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { isCid, parseCid } from '../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork, type Asker } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand } from '../../base/http/rights.ts'
import type { DocumentOf } from '../../base/http/route.ts'
import { isAway, listOwnRoster } from '../../mesh/cell/index.ts'
import { findWriter, forgotten, journal, memoryForget, memoryKeyOf } from '../journal/index.ts'
import { isSigned } from './read.ts'
import { ignoreUnpinned, readBlock } from './roots.ts'
import type { forgetMemory } from './routes.ts'
import { sealRemarks } from './sealed-remarks.ts'

/** A node without the right must not use up the room of the whole cell. */
const MAX_FORGOTTEN_BY_WRITER = 4096

type Forgetting = DocumentOf<typeof forgetMemory>

/** Has the cell agree that a memory is forgotten. It is safe to repeat, and a repetition finishes what was left. */
export async function forget(
  node: NodeContext,
  text: string,
  isDryRun: boolean,
  { caller, signal }: Asker,
): Promise<Forgetting> {
  if (!isCid(text)) throw new CodedError('E_CID_INVALID', `"${text}" is not a CID`, { hint: 'copy all of it' })
  const [cid, cell, journals] = [`${parseCid(text).toV1()}`, node.cellState!, node.use(journal)]
  const self = caller.subject === undefined ? caller.peer?.peerId : undefined
  if (self === undefined) demand(caller, 'memory.forget', ALL_RESOURCES)
  await cell.read()
  await cell.requireKnown(memoryForget.type)
  const { writer, time, index, sharedNote } = await locate(node, cid, signal)
  if (writer !== self || [...forgotten.keys(cell.tree, `${writer}/`)].length >= MAX_FORGOTTEN_BY_WRITER)
    demand(caller, 'memory.forget', ALL_RESOURCES)
  const entry = await journals.findSnapshot({ writer, time, index }, signal)
  const roster = [node.membership.self, ...listOwnRoster(node)]
  if (entry === undefined && !roster.some(({ peerId }) => peerId === writer)) throw unknown(cid)
  const kept: Forgetting['kept'] = [
    ...(entry !== undefined && entry.isInJournal ? (['journal'] as const) : []),
    ...(sharedNote ? (['block'] as const) : []),
  ]
  const waiting = roster
    .filter(
      ({ peerId, role }) =>
        (role === 'full' || role === 'witness' || peerId === writer) && peerId !== node.membership.self.peerId,
    )
    .filter(({ peerId }) => isAway(node, peerId))
  const document = { cid, time: new Date(time).toISOString(), kept, waiting: waiting.map(({ name }) => name) }
  if (isDryRun) return document
  const key = memoryKeyOf(writer, time, index)
  await execute(cell, memoryForget, { key })
  await journals.erase([key])
  if (isMemoryPin(pinOf(cell.tree, cid))) await node.operations.pins.remove(cid, ownWork(signal)).catch(ignoreUnpinned)
  await sealRemarks(node, { addsNew: false }, signal)
  return document
}

/** The block says where its memory stands. After the block has gone, only the journals do. */
async function locate(node: NodeContext, cid: string, signal: AbortSignal) {
  const members = pinOf(node.cellState!.tree, cid)?.allocations ?? []
  const fetch = node.content.fetch([], { members, isReadOnly: true, maySearch: () => false })
  const block = await readBlock(CID.parse(cid), (link) => fetch(link, signal)).catch(() => signal.throwIfAborted())
  if (block?.kind === 'snapshot' && isSigned(block))
    return { writer: findWriter(block), time: block.phase.t, index: block.index, sharedNote: block.note !== '' }
  const found = block === undefined ? await node.use(journal).findSnapshot({ cid }, signal) : undefined
  if (found === undefined) throw unknown(cid)
  return { ...found, sharedNote: false }
}

function unknown(cid: string): CodedError {
  return new CodedError('E_MEMORY_FORMAT', `${cid} is not a memory of a node of this cell`, {
    hint: `${kairos('memory ls --all')} lists the memories with their CIDs`,
  })
}
