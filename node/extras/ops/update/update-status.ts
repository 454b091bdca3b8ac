import { z } from 'zod'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { askPeer } from '../maintenance/index.ts'
import type { Member } from './view.ts'

/** A node answers `kairos query update` with this. */
const standing = z.object({
  version: z.string(),
  /** The release and the state of its cell's latest rollout. */
  cid: z.string().nullable(),
  state: z.string().nullable(),
  /** The release that the cell confirmed last. A later rollout may have halted or been rolled back since. */
  confirmed: z.string().nullable().default(null),
  follows: z.string().nullable(),
  /** A release that the node will not install. */
  declined: z.string().nullable(),
  /** The digest of the node's root of trust. */
  root: z.string().nullable(),
  /** The node has no root yet, and will take that of its cell. */
  wouldAdopt: z.boolean(),
})
export type UpdateStatus = z.output<typeof standing>

/** @returns undefined if the peer does not answer. A node that is starting refuses the query, and must not be skipped for that. */
export function askUpdateStatus(
  node: NodeContext,
  peerId: string,
  signal: AbortSignal,
): Promise<UpdateStatus | undefined> {
  return askPeer(node, peerId, { what: 'update', params: {} }, { signal }).then(
    (answer) => standing.safeParse(answer).data,
    () => undefined,
  )
}

/** Asks the other members at the same time. @returns the names of those whose answer is a match */
export async function membersWhere(
  node: NodeContext,
  members: readonly Member[],
  isMatch: (answer: UpdateStatus | undefined) => boolean,
  signal: AbortSignal,
): Promise<string[]> {
  const others = members.filter(({ peerId }) => peerId !== node.membership.self.peerId)
  const answers = await Promise.all(others.map(({ peerId }) => askUpdateStatus(node, peerId, signal)))
  return others.filter((_, at) => isMatch(answers[at])).map(({ name }) => name)
}
