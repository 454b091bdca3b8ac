import type { Ed25519PrivateKey } from '@libp2p/interface'
import { openAsNode, readVersion, roleOf, writeAccess, type Access, type Blocks } from '../format/index.ts'
import { hostBlocks } from './host-search.ts'
import { changeAccess } from './sharing.ts'
import { commitVersion, Vault, type Device } from './vault.ts'

/**
 * Puts this node's key in the place of its former one, in each folder of its cell that the former one owns. It can be
 * repeated. @throws the first failure, after it has tried all folders
 */
export async function replaceFormerKey(device: Device, former: Ed25519PrivateKey, signal: AbortSignal): Promise<void> {
  const [{ peerId, cell }, old] = [device.node.membership.self, former.publicKey.toString()]
  const get = hostBlocks(device.node, [cell], signal)
  const dropFormer = (access: Access) =>
    roleOf(access, old) && { members: access.members.filter((one) => one.peerId !== old), adoptsKeys: true as const }
  const failures: unknown[] = []
  for (const { id, version } of await device.home.list(cell, signal))
    try {
      const parent = await readVersion(get, version, id)
      const { access, tree } = parent
      if (roleOf(access, old) !== 'owner') continue
      const members = [...access.members.filter((one) => one.peerId !== peerId), { peerId, role: 'owner' as const }]
      const draft = async ({ put }: Blocks) => ({
        tree,
        access: await writeAccess(put, former, access, members, await openAsNode(get, access, former)),
      })
      if (roleOf(access, peerId) !== 'owner') await commitVersion(device, { cell, parent, get }, draft, signal)
      await changeAccess(device, new Vault(device, { id, cell }), dropFormer, signal)
    } catch (error) {
      failures.push(error)
    }
  if (failures.length > 0) throw failures[0]
}
