import { takeOver, pins, unpin, type Draft, type Tree } from '../../../consensus/cell-state/index.ts'
import { SEALED_MAPS } from '../../compute/agents/index.ts'
import { alertMap } from '../alerts/index.ts'
import { channelMap } from '../channels/index.ts'
import { printable } from '../../base/cli/text.ts'
import { publications } from '../../files/names/index.ts'
import { authorities } from '../../state/tokens/index.ts'
import type { Identity } from './identity.ts'
import { secrets } from '../../mesh/cell/index.ts'

/**
 * The state that the restored cell starts from.
 *
 * @param hasBlocks - whether the blocks of the pins can be here
 */
export function restoredState(tree: Tree, identity: Identity, hasBlocks: boolean): Tree {
  const { kind, peerId } = identity
  const isNewMesh = kind === 'new'
  return takeOver(tree, { peerId, isNewMesh }, (draft) => {
    if (losesSealed(tree, identity)) forgetSealed(draft)
    if (isNewMesh || !hasBlocks) unpinEpochs(draft)
  })
}

/** Tells the operator what the restore has left out because the node cannot decrypt it. */
export function* notesOnSealed(tree: Tree, identity: Identity): Generator<string> {
  if (!losesSealed(tree, identity)) return
  if (identity.kind !== 'new')
    yield (
      'This node did not have the keys of its cell when the backup was made, so the IPNS addresses, agents and channels ' +
      'are not restored. To keep them, restore the backup on a node that was a member then, or with its key.'
    )
  const names = [...channelMap.keys(tree)]
  if (names.length > 0)
    yield (
      `These channels get no alerts or messages until you add them again with \`kairos channel add\`: ` +
      `${printable(names.join(', '))}.`
    )
}

/** The secret of the cell is sealed for each member. A new node, or one that joined after the backup, cannot open it. */
function losesSealed(tree: Tree, { kind, peerId }: Identity): boolean {
  return kind === 'new' || (secrets.use(tree).keys > 0 && secrets.get(tree, peerId) === undefined)
}

/**
 * The keys of names, the agents, the channels and the certificate authority need the old secret, and the cell makes a new
 * one only if it has none. Alerts keep the names of their channels, so `kairos doctor` warns until these are added again.
 */
function forgetSealed(draft: Draft): void {
  // A deletion may join two nodes of the tree, and none may be refused for that.
  draft.maxNodeBytes = Infinity
  for (const map of [secrets, publications, channelMap, authorities, ...SEALED_MAPS])
    for (const key of map.keys(draft.tree)) map.delete(draft, key)
  // A channel that is added again has not been told of any alert.
  for (const key of alertMap.keys(draft.tree, 'told/')) alertMap.delete(draft, key)
}

/** The node pinned these by itself, and nobody could supply their blocks again. The chain has its own store. */
function unpinEpochs(draft: Draft): void {
  for (const { cid, name, metadata } of pins(draft.tree))
    if (metadata['kind'] === 'epochs' && /^epochs \d+-\d+$/.test(name)) unpin(draft, cid)
}
