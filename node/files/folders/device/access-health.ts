/** Reports what an owner should change about who has a folder: older devices, and keys of removed nodes. */
import { command, suggest } from '../../../../protocols/shared/advice.ts'
import { warning, type Finding } from '../../../base/host/findings.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { roleOf } from '../format/index.ts'
import { WHY_UPGRADE } from '../home/releases.ts'
import type { Folders } from './folders.ts'
import type { FolderStatus } from './routes.ts'
import { keyIdOf, membersOf } from './sharing.ts'
import type { Device, Vault } from './vault.ts'

/** Alerts run the checks all the time, and a device may be away for months. */
const CONTACT_AGAIN_MS = 3_600_000

/** An owner of an older release removes a node without the keys that it issued. */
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
  members.filter(({ peerId }) => membership.isRevoked(peerId, undefined))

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

export async function accessStatus(
  { node, home }: Device,
  vault: Vault,
  signal: AbortSignal,
): Promise<Pick<FolderStatus, 'members' | 'olderDevices' | 'warnings'>> {
  const members = membersOf(node, vault)
  await home.releases.contact(
    members.map(({ peerId }) => peerId),
    signal,
  )
  const removed = removedOf(node, members)
  const olderDevices = members.filter((one) => !removed.includes(one) && home.releases.of(one.peerId) === 'older')
  const adviceOn = (peerId: string): string =>
    members.some((one) => one.role === 'owner' && !removed.includes(one))
      ? `run \`kairos folder unshare ${vault.address.id.slice(0, 12)} ${peerId}\` on a device that owns it`
      : 'no owner is left to unshare it, so begin a new folder, as `kairos doctor` explains on a full node of the home cell'
  const warnings = [
    ...removed.map(
      ({ peerId }) => `a node that was removed from the mesh still has the folder's key; ${adviceOn(peerId)}`,
    ),
    ...olderDevices.map(({ name, peerId }) => `upgrade ${name ?? peerId}: ${WHY_UPGRADE}`),
    ...checkKeys(vault).map(({ message, remedy }) => `${message}; ${remedy}`),
  ]
  return { members, olderDevices, warnings }
}

export async function checkAccess({ device: { node, home }, joined }: Folders): Promise<Finding[]> {
  const check = async ({ vault }: { vault: Vault }): Promise<Finding[]> => {
    const devices = membersOf(node, vault).map(({ peerId }) => peerId)
    await home.releases.contact(devices, AbortSignal.timeout(1000), CONTACT_AGAIN_MS)
    // A full node names the older devices of all folders of its own cell anyway.
    const isHome = node.cellState !== undefined && vault.address.cell === node.membership.self.cell
    const older = isHome ? [] : home.releases.check(vault.address.id, devices)
    return [...older, ...checkKeys(vault), ...checkRemoved(node, vault)]
  }
  return (await Promise.all(Array.from(joined, check))).flat()
}
