// A name stays in its cell until it is shared. Its content and its IPNS record have the same audience.
import { command } from '../../../protocols/shared/advice.ts'
import { isUnconfirmed, type Tree } from '../../../consensus/cell-state/index.ts'
import { MESH, mayRead, type Shared } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { audienceOf, sharesOfKind } from '../../mesh/shares/index.ts'
import { isWhollyPublic, openingOfMark, publishesAll } from '../pins/index.ts'
import { agreedNames } from '../pins/index.ts'
import { publications } from './ipns/commands.ts'

export const KIND = 'name'

export function mayReadName({ membership, cellState }: NodeContext, peerId: string, name: string): boolean {
  const audience = cellState === undefined ? [] : audienceOf(cellState.tree, KIND, name)
  return mayRead(membership.self, membership.member(peerId), audience)
}

/** Any member may read what the DHT holds, so it gets only the records of names that are public or shared with the mesh. */
export function isRecordOpen(tree: Tree, name: string, cid: string): boolean {
  const isPublic = publishesAll(tree, `@${name}`) && !isUnconfirmed(tree, openingOfMark(`@${name}`))
  return audienceOf(tree, KIND, name).includes(MESH[0]!) || isPublic || isWhollyPublic(tree, cid)
}

export function* listShared(tree: Tree): Generator<Shared> {
  for (const share of sharesOfKind(tree, KIND)) if (agreedNames.get(tree, share.name) !== undefined) yield share
  for (const [name, { address, cid }] of publications.entries(tree))
    if (isRecordOpen(tree, name, cid))
      yield { kind: 'ipns', name: address, label: name, audience: MESH, end: command('name unpublish', [name]) }
}
