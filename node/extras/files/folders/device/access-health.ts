/** Reports what an owner should change about who has a folder: removed nodes, and the keys that they issued. */
import { command, elsewhere, suggest } from '../../../../../protocols/shared/advice.ts'
import { warning, type Finding } from '../../../../base/host/findings.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { roleOf } from '../format/index.ts'
import type { Folders } from './folders.ts'
import type { FolderStatus } from './routes.ts'
import { keyIdOf, membersOf } from './sharing.ts'
import type { Vault } from './vault.ts'

/** `changeAccess` revokes such keys, but a stored list may still have them. */
function checkKeys({ opened, address }: Vault): Finding[] {
  const [access, id] = [opened?.version.access, address.id.slice(0, 12)]
  const orphans = access?.keys.filter(({ issuer }) => roleOf(access, issuer) === undefined) ?? []
  return orphans
    .map(keyIdOf)
    .map((key) =>
      warning(
        'folder keys',
        `a removed node issued the recovery key ${key}, which still opens folder ${id}`,
        suggest`run ${command('folder key revoke', [id, key], { on: 'nodes', if: 'chosen' })} on a device that owns it`,
      ),
    )
}

const removedOf = ({ membership }: NodeContext, members: FolderStatus['members']): FolderStatus['members'] =>
  members.filter(({ peerId }) => membership.isRevoked(peerId, membership.self.cell))

/** Only an owner is told, because nobody else can make a new key. */
function checkRemoved(node: NodeContext, vault: Vault): Finding[] {
  const { membership } = node
  const [members, id] = [membersOf(node, vault), vault.address.id.slice(0, 12)]
  if (!members.some(({ peerId, role }) => peerId === membership.self.peerId && role === 'owner')) return []
  return removedOf(node, members)
    .filter(({ peerId }) => peerId !== membership.self.peerId)
    .map(({ peerId, name }) =>
      warning(
        'folder keys',
        `${name ?? peerId} was removed from the mesh, but still has the key of folder ${id}`,
        suggest`run ${command('folder unshare', [id, peerId], { if: 'chosen' })}, which makes a new key for later changes`,
      ),
    )
}

export function accessStatus(
  node: NodeContext,
  vault: Vault,
): { members: FolderStatus['members']; warnings: string[] } {
  const members = membersOf(node, vault)
  const removed = removedOf(node, members)
  const adviceOn = (peerId: string): string =>
    members.some((one) => one.role === 'owner' && !removed.includes(one))
      ? suggest`run ${elsewhere('folder unshare', [vault.address.id.slice(0, 12), peerId])} on a device that owns it`
          .text
      : suggest`no owner is left to unshare it, so begin a new folder, as ${elsewhere('doctor')} explains on a full node of the home cell`
          .text
  const warnings = [
    ...removed.map(
      ({ peerId }) => `a node that was removed from the mesh still has the folder's key; ${adviceOn(peerId)}`,
    ),
    ...checkKeys(vault).map(({ message, remedy }) => `${message}; ${remedy}`),
  ]
  return { members, warnings }
}

export function checkAccess({ device: { node }, joined }: Folders): Finding[] {
  return [...joined].flatMap(({ vault }) => [...checkKeys(vault), ...checkRemoved(node, vault)])
}
