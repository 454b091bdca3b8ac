// A model is a followed name. Its pin gives up the version that the name leaves, so moving it needs the model's right.
import { pinOf, type Tree } from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { mayAccess } from '../../base/http/rights.ts'
import { ClaimEdit, claimedPinOf, follows, requireOwnersRights, without } from '../pins/index.ts'

type Node = Pick<NodeContext, 'cellState' | 'operations'>

export function isModel(tree: Tree, name: string): boolean {
  const { held, next } = follows.get(tree, name) ?? {}
  return [held, next].some((cid) => typeof cid === 'string' && pinOf(tree, cid)?.metadata['type'] === 'model')
}

/** @throws {CodedError} E_FORBIDDEN if a name is that of a model, and the caller may not replace its version */
export async function requireModelRights(
  node: Node,
  changes: readonly (readonly [name: string, cid: string])[],
  asker: Asker,
): Promise<void> {
  const { caller } = asker
  for (const [name, next] of changes) {
    if (mayAccess(caller, 'model.write', name)) continue
    for (const [cid, pin] of await pinsFollowing(node, name, asker))
      if (pin !== undefined && cid !== next)
        requireOwnersRights(caller, [[cid, pin, without(pin, ({ by }) => by === `name:${name}`)]])
  }
}

/** A full node must have read the state. A light node asks its cell, which knows nothing of the token that calls here. */
async function pinsFollowing({ cellState, operations }: Node, name: string, asker: Asker) {
  if (cellState !== undefined) {
    const { held, next } = follows.get(cellState.tree, name) ?? {}
    const state = new ClaimEdit(cellState.tree)
    return [held, next].flatMap((cid) => (typeof cid === 'string' ? [[cid, state.get(cid)] as const] : []))
  }
  const pin = await operations.pins.findInCell?.(`@${name}`, asker)
  return pin === undefined ? [] : [[pin.cid, claimedPinOf(pin)] as const]
}
