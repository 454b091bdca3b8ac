// A name stays in its cell until it is shared. Its content and its IPNS record have the same audience.
import { command } from '../../../protocols/shared/advice.ts'
import { isUnconfirmed, type Tree } from '../../../consensus/cell-state/index.ts'
import { includesCell, MESH, mayRead, type Offer, type Shared } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork } from '../../base/http/caller.ts'
import { audienceOf, sharesOfKind } from '../../mesh/shares/index.ts'
import { isWhollyPublic, openingOfMark, publishesAll } from '../pins/index.ts'
import { agreedNames, newestOfSet, pinHosting, wantedCopies } from '../pins/index.ts'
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

const listNameShares = (tree: Tree) => sharesOfKind(tree, KIND).filter(({ name }) => agreedNames.get(tree, name))

export function listOffered(tree: Tree, cell: string): Iterable<Offer> {
  return listNameShares(tree).flatMap(({ name, audience }) =>
    includesCell(audience, cell) ? [{ kind: KIND, name }] : [],
  )
}

/** A keeper that may no longer read a name must not keep its newest version either. */
async function endKeepers(
  node: NodeContext,
  name: string,
  cells: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const cid = newestOfSet(node.cellState!.tree, name)
  const hosts = cid === undefined ? [] : Array.from(wantedCopies(node.cellState!.tree, cid), ({ host }) => host)
  const end = hosts.filter((host) => cells.includes(host))
  if (end.length > 0) await (await node.load(pinHosting)).place(cid!, { add: [], end }, ownWork(signal))
}

export function* listShared(node: NodeContext): Generator<Shared> {
  const { tree } = node.cellState!
  for (const share of listNameShares(tree))
    yield { ...share, onNarrowed: (cells, signal) => endKeepers(node, share.name, cells, signal) }
  for (const [name, { address, cid }] of publications.entries(tree))
    if (isRecordOpen(tree, name, cid))
      yield { kind: 'ipns', name: address, label: name, audience: MESH, end: command('name unpublish', [name]) }
}
