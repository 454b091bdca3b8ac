import type { CID } from 'multiformats/cid'
import { z } from 'zod'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { parseCid } from '../../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { recordKeysOf } from '../../../files/content/index.ts'
import { holds } from '../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { QueryAnswer } from '../../../base/host/query-topic.ts'
import { startOf, type Origins } from './origins.ts'

const answerSchema = z.object({ isFromOutside: z.boolean(), record: z.string() })
const TIMEOUT_MS = 3000

/** Answers `kairos query outside`, but only to full nodes. They send hashes in place of a CID. */
export function answerOutside({ membership, content }: NodeContext, origins: Origins): QueryAnswer {
  return async function* ({ cid, start, root, block }, { peer }) {
    if (peer !== undefined && membership.member(peer)?.role !== 'full')
      throw new CodedError('E_PINS_STRANGER', 'this node answers that request only for full nodes')
    if (typeof cid === 'string') yield { cid, isFromOutside: await origins.isForeign(startOf(parseCid(cid))) }
    if (typeof cid === 'string' || typeof start !== 'string') return
    const isAsked = typeof root === 'string' && typeof block === 'string'
    const record = isAsked && { record: await content.built.find({ root, block }) }
    yield { isFromOutside: await origins.isForeign(start), ...record }
  }
}

/**
 * Asks the connected nodes whether one of this cell built a root from bytes. No particular node has to answer. An
 * inherited block counts as built, unless some node knows it to be foreign: the store without records may have held a copy.
 *
 * @returns undefined if one did, and otherwise the reason for a refusal
 */
export async function publishingRisk(
  node: NodeContext,
  origins: Origins,
  cid: CID,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { content, membership, operations } = node
  const keys = recordKeysOf(cid)
  if ((await content.built.find(keys)) === 'built') return undefined
  const deadline = AbortSignal.timeout(TIMEOUT_MS)
  const params = { start: startOf(cid), ...keys }
  const isBuilder = (member?: { cell: string; role: string; allow?: string[] }): boolean =>
    member?.cell === membership.self.cell && /^(full|light)$/.test(member.role) && holds(member.allow, ['content.add'])
  const builders = membership.members().filter(isBuilder)
  const silent = new Map(builders.map(({ peerId, name }) => [peerId, name]))
  let [witness, isInherited]: [string | undefined, boolean] = [undefined, false]
  try {
    for await (const row of operations.query('outside', { all: true }, anySignal([signal, deadline]), params)) {
      const answer = answerSchema.safeParse(row.data).data
      const member = row.peerId === membership.self.peerId ? membership.self : membership.member(row.peerId)
      if (answer?.isFromOutside === true && holds(member?.allow, ['content.add'])) witness ??= row.name
      // Another operator could vouch for a directory that links to this cell's private content.
      if (!isBuilder(member)) continue
      if (answer !== undefined) silent.delete(row.peerId)
      if (answer?.record === 'built') return undefined
      isInherited ||= answer?.record === 'inherited'
    }
  } catch (error) {
    if (!deadline.aborted) throw error
  }
  signal.throwIfAborted()
  if (witness !== undefined) {
    // A followed name is tried again and again, and must not become public when that node is away.
    await origins.suspect(cid)
    return `according to ${witness}, ${cid} came from outside, in an incomplete archive or as a single block`
  }
  if (isInherited) return undefined
  const names = [...silent.values()]
  const some = `${names.slice(0, 3).join(', ')}${names.length > 3 ? ` and ${names.length - 3} more` : ''}`
  const away = names.length === 0 ? '' : ` (${some} did not answer)`
  return `no member of the cell that answered has built ${cid} from bytes${away}`
}
