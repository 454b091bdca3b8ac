// Who changes a name, and with which rights (docs/features/names.md, "Added names and set names").
import { holds } from '../../base/host/member-limit.ts'
import type { Tree } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import type { Caller } from '../../base/http/caller.ts'
import { ALL_RESOURCES, demand } from '../../base/http/rights.ts'
import { byLightNode, type LightCaller } from '../pins/index.ts'
import { isSetName, nameIn } from './model.ts'

/** Returns the peer id of the node that has received a request. */
export const authorOf = (caller: LightCaller, self: string): string => caller.peer?.peerId ?? caller.peerId ?? self

/** Whether a caller may read some content, and so perhaps what lies below a name. Its holder also has what it has narrowed. */
export function mayReadSome({ refusal, issued = [] }: Caller): boolean {
  return (
    refusal?.('content.read') === undefined || issued.some((one) => one.action === 'content.read' && one.prefix !== '')
  )
}

/** Returns the claimant of a limited member, which may change only what it has added itself. */
export function claimantOf({ claimant, peer }: LightCaller): string | undefined {
  return claimant ?? (peer && !holds(peer.allow, ['pin.write']) ? byLightNode(peer.peerId) : undefined)
}

/**
 * Checks the right to drop versions of a name, or to change an added one.
 *
 * @param added - the one version that is meant; without it, the whole name is meant
 * @throws {CodedError} E_FORBIDDEN
 */
export function demandToWrite(
  caller: Caller,
  tree: Tree,
  name: string,
  added: { claimant?: string } | undefined = nameIn(tree, name),
): void {
  if (isSetName(tree, name)) {
    demand(caller, 'name.set', name)
    if (nameIn(tree, name)?.wasAdded === undefined) return
  }
  const claimant = claimantOf(caller)
  demand(caller, claimant === undefined ? 'pin.write' : 'pin.own', ALL_RESOURCES)
  if (claimant === undefined || added?.claimant === claimant) return
  throw new CodedError(
    'E_FORBIDDEN',
    `this node may change only the names that it alone has written, and ${name} is not one of them`,
    {
      hint: 'run the command on a full node, or on a node with the right pin.write',
      details: { kind: 'limited-node' },
    },
  )
}
