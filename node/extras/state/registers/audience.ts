// A space goes to the cells that write it, and to those with which one of them has shared it.
import { command } from '../../../../protocols/shared/advice.ts'
import type { Member } from '../../../../protocols/admission/index.ts'
import { joinAudiences, mayRead, PRIVATE, type Audience, type Shared } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { audienceOf, shareOf } from '../../../mesh/shares/index.ts'
import type { Space } from './spaces.ts'

type Node = Pick<NodeContext, 'membership' | 'cellState'>
/** A share names the id, so a space that is created again is private. */
export type Identified = Pick<Space, 'id' | 'writers'>
export type MayRead = (peer: Member, space: Identified) => boolean

/** A light node leaves sharing to its cell's full nodes, and a cell that only reads a space does not pass it on. */
export function sharedWith({ membership, cellState }: Node, { id, writers }: Identified): Audience {
  if (cellState === undefined || !writers.includes(membership.self.cell)) return PRIVATE
  return audienceOf(cellState.tree, 'space', id)
}

export function readersOf(node: Node, space: Identified): Audience {
  return joinAudiences(space.writers, sharedWith(node, space))
}

export function createMayRead(node: Node): MayRead {
  return (peer, space) => mayRead(node.membership.self, peer, readersOf(node, space))
}

export function listShared({ membership, cellState }: Node, spaces: readonly Space[]): Shared[] {
  const { cell } = membership.self
  return spaces.flatMap(({ id: name, label, writers }) => {
    const row = { kind: 'space', name, label }
    const [others, share] = [writers.filter((one) => one !== cell), shareOf(cellState!.tree, 'space', name)]
    return [
      ...(others.length > 0 && writers.includes(cell)
        ? [{ ...row, audience: others, end: command('space rm', [label]) }]
        : []),
      ...(share === undefined ? [] : [{ ...row, audience: share.audience }]),
    ]
  })
}
