import type { CID } from 'multiformats/cid'
import { z } from 'zod'
import { memberOf, requestOf } from '../../consensus/cell-state/index.ts'
import { parseCid } from '../../protocols/shared/content-path.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { NodeContext } from '../host/node-context.ts'
import type { QueryAnswer } from '../host/query-topic.ts'
import { fetcherAdd, fetchers } from './commands.ts'
import { startOf, type Origins } from './origins.ts'

const answerSchema = z.object({ isFromOutside: z.boolean() })
/** Nodes that the cell does not depend on get this long to answer. */
const OTHERS_MS = 3000

/** Tells the cell that this node knows of blocks from outside. Call it before the first block is stored. */
export async function announceFetcher({ cellState, membership }: NodeContext): Promise<void> {
  const peer = membership.self.peerId
  if (cellState !== undefined && fetchers.get(cellState.tree, peer) === undefined)
    await cellState.submit(requestOf(fetcherAdd, { peer }))
}

/** Answers `kairos query outside`, but only to full nodes. They send `start` in place of a CID. */
export function answerOutside({ membership }: NodeContext, origins: Origins): QueryAnswer {
  return async function* ({ cid, start }, { peer }) {
    if (peer !== undefined && membership.member(peer)?.role !== 'full')
      throw new CodedError('E_PINS_STRANGER', 'this node answers that only to full nodes')
    if (typeof cid === 'string') yield { cid, isFromOutside: await origins.isForeign(startOf(parseCid(cid))) }
    else if (typeof start === 'string') yield { isFromOutside: await origins.isForeign(start) }
  }
}

/**
 * Asks whether a node got one of these blocks from outside. The members that the cell has recorded must answer. Light
 * nodes and other cells are asked if they are connected, so that a cell can publish while they are away.
 *
 * @throws {CodedError} E_INVALID_INPUT if one did, and the error of the query if a recorded member does not answer
 */
export async function refuseFromOutside(
  node: NodeContext,
  origins: Origins,
  cids: readonly CID[],
  signal: AbortSignal,
): Promise<void> {
  const cell = node.cellState!
  await cell.read()
  const recorded = [...fetchers.keys(cell.tree)].filter((peer) => memberOf(cell.tree, peer) !== undefined)
  for (const peer of recorded) {
    const name = node.membership.member(peer)?.name ?? peer
    for (const cid of cids) if (await isFromOutsideAt(node, { peer, name }, cid, signal)) throw fromOutside(cid, name)
  }
  for (const cid of cids) {
    const name = await connectedWitness(node, cid, signal)
    if (name === undefined) continue
    // A followed name is tried again and again, and must not become public when that node is away.
    await origins.suspect(cid)
    await announceFetcher(node)
    throw fromOutside(cid, name)
  }
}

function fromOutside(cid: CID, name: string): CodedError {
  const message = `according to ${name}, ${cid} came from outside or in an incomplete archive, and may link to private content`
  return new CodedError('E_INVALID_INPUT', message, {
    hint: 'pin it with --public --outside on the node that fetched it; or `kairos get` it, check the files, and add them with --pin --public',
  })
}

/** @returns the name of a connected node, or of this one, that knows the block to be from outside */
async function connectedWitness(
  { operations }: NodeContext,
  cid: CID,
  signal: AbortSignal,
): Promise<string | undefined> {
  const patience = AbortSignal.timeout(OTHERS_MS)
  const rows = operations.query('outside', { all: true }, AbortSignal.any([signal, patience]), { start: startOf(cid) })
  try {
    for await (const row of rows)
      if ('data' in row && answerSchema.safeParse(row.data).data?.isFromOutside === true) return row.name
  } catch (error) {
    if (!patience.aborted) throw error
  }
  signal.throwIfAborted()
  return undefined
}

async function isFromOutsideAt(
  { operations }: NodeContext,
  { peer, name }: { peer: string; name: string },
  cid: CID,
  signal: AbortSignal,
): Promise<boolean> {
  let row: { data?: unknown; error?: { code: string; message: string } } | undefined
  for await (row of operations.query('outside', { peer }, signal, { start: startOf(cid) })) break
  const answer = answerSchema.safeParse(row?.data)
  if (answer.success) return answer.data.isFromOutside
  const { code = 'E_QUERY_UNKNOWN', message = 'it gave no answer' } = row?.error ?? {}
  throw new CodedError(code, `only ${name} knows whether ${cid} came from outside: ${message}`, {
    hint: `start ${name}, or publish your own files with \`kairos add PATH --pin --public\``,
  })
}
