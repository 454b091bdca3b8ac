import type { CID } from 'multiformats/cid'
import { z } from 'zod'
import { memberOf, requestOf } from '../../consensus/cell-state/index.ts'
import { parseCid } from '../../protocols/shared/content-path.ts'
import { CodedError } from '../../protocols/shared/errors.ts'
import type { NodeContext } from '../host/node-context.ts'
import type { QueryAnswer } from '../host/query-topic.ts'
import { isOfCell } from '../membership/index.ts'
import { fetcherAdd, fetchers } from './commands.ts'
import type { Origins } from './origins.ts'

const answerSchema = z.object({ isFromOutside: z.boolean() })

/** Tells the cell that this node fetches from outside. Call it before the first block is stored. */
export async function announceFetcher({ cellState, membership }: NodeContext): Promise<void> {
  const peer = membership.self.peerId
  if (fetchers.get(cellState!.tree, peer) === undefined) await cellState!.submit(requestOf(fetcherAdd, { peer }))
}

/** Answers `kairos query outside`, but only to the full nodes of this cell. */
export function answerOutside({ membership }: NodeContext, origins: Origins): QueryAnswer {
  return async function* ({ cid }, { peer }) {
    if (peer !== undefined && !isOfCell(membership, peer, ['full']))
      throw new CodedError('E_PINS_STRANGER', 'this node answers that only to the full nodes of its own cell')
    if (typeof cid === 'string') yield { cid, isFromOutside: await origins.isFromOutside(parseCid(cid)) }
  }
}

/**
 * Asks every member that has fetched from outside whether it got one of these blocks there.
 *
 * @throws {CodedError} E_INVALID_INPUT if one did, and the error of the query if one does not answer
 */
export async function refuseFromOutside(node: NodeContext, cids: readonly CID[], signal: AbortSignal): Promise<void> {
  const cell = node.cellState!
  await cell.read()
  for (const peer of fetchers.keys(cell.tree).toArray()) {
    if (memberOf(cell.tree, peer) === undefined) continue
    const name = node.membership.member(peer)?.name ?? peer
    for (const cid of cids)
      if (await isFromOutsideAt(node, { peer, name }, cid, signal))
        throw new CodedError('E_INVALID_INPUT', `${cid} came from outside, and may link to private content`, {
          hint: `pin it on ${name} with --public --outside, so that only the blocks from outside become public`,
        })
  }
}

async function isFromOutsideAt(
  { operations }: NodeContext,
  { peer, name }: { peer: string; name: string },
  cid: CID,
  signal: AbortSignal,
): Promise<boolean> {
  let row: { data?: unknown; error?: { code: string; message: string } } | undefined
  for await (row of operations.query('outside', { peer }, signal, { cid: String(cid) })) break
  const answer = answerSchema.safeParse(row?.data)
  if (answer.success) return answer.data.isFromOutside
  const { code = 'E_QUERY_UNKNOWN', message = 'it gave no answer' } = row?.error ?? {}
  throw new CodedError(code, `only ${name} knows whether ${cid} came from outside: ${message}`, {
    hint: `start ${name}, or publish your own files with \`kairos add PATH --pin --public\``,
  })
}
