/** Sharing and unsharing are commits with one more access list. */
import { hash } from 'node:crypto'
import { elsewhere, joinAdvice, kairos, quoted, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../../protocols/shared/peer-id.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { namesOf, rosterNamed } from '../../../../mesh/cell/index.ts'
import {
  hasGuest,
  identityOf,
  markAgain,
  roleOf,
  writeAccess,
  type Access,
  type Blocks,
  type Keyring,
  type Member,
} from '../format/index.ts'
import { catchUpWithHosts } from './catch-up.ts'
import { Invitation, isNewGuest, requireUpgraded, requireUpgradedOwners, seesPast } from './guests.ts'
import { requireRoom } from './list-room.ts'
import type { FolderStatus } from './routes.ts'
import { withoutLinks } from './symlinks.ts'
import type { Device, Vault } from './vault.ts'

export const keyIdOf = ({ peerId }: { peerId: string }): string => hash('sha256', peerId).slice(0, 12)

export function membersOf(node: NodeContext, vault: Vault): FolderStatus['members'] {
  const nameOf = namesOf(node)
  const { members = [], keys = [] } = vault.opened?.version.access ?? {}
  return members
    .filter(({ peerId }) => !keys.some((key) => key.peerId === peerId))
    .map(({ peerId, role }) => ({ peerId, name: nameOf(peerId) === peerId ? null : nameOf(peerId), role }))
}

function isPeerId(text: string): boolean {
  try {
    return memberId(text).type === 'Ed25519'
  } catch {
    return false
  }
}

/**
 * Any cell can name a node as it likes, so a name must be unique in the mesh.
 *
 * @param mayBeRemoved - whether the name may be that of a former node of this cell, if no present node has it
 */
export function peerIdFor(node: NodeContext, given: string, mayBeRemoved = false): string {
  if (isPeerId(given)) return String(memberId(given))
  const { membership } = node
  const own = rosterNamed(node, given).map(({ peerId, status }) => ({ peerId, status, cell: membership.self.cell }))
  const met = [membership.self, ...membership.members()].filter(({ name }) => name === given)
  const present = [...met, ...own.filter(({ status }) => status === 'active')]
  const known = present.length === 0 && mayBeRemoved ? own : present
  const choices = new Map(known.map(({ peerId, cell }) => [peerId, `${peerId} (cell ${cell})`]))
  if (choices.size === 1) return known[0]!.peerId
  const problem = choices.size === 0 ? 'no known node is' : 'several nodes are'
  throw new CodedError('E_INVALID_INPUT', `${problem} called "${given}"`, {
    hint: joinAdvice(
      [
        suggest`give the peer id that ${quoted(elsewhere('id'), '"')} prints on that node, or that ${kairos('folder status', '"')} shows for a removed one`,
        ...choices.values(),
      ],
      '; ',
    ),
  })
}

export function requireOwner({ membership }: NodeContext, access: Access, deed = 'change who has a folder'): void {
  if (roleOf(access, membership.self.peerId) !== 'owner')
    throw new CodedError('E_FOLDER_DENIED', `only an owner can ${deed}`, {
      hint: `${kairos('folder status', '"')} lists the owners; run the command on one of them`,
    })
}

interface Plan extends Pick<Keyring, 'syncsLinks' | 'isDirect' | 'home'> {
  members: readonly Member[]
  /** The keys that a removed node issued stay valid, with this node as their issuer. */
  adoptsKeys?: true
}

/**
 * Commits the list that `plan` returns, without the keys whose issuer it lacks. A removal adds an identity, so that
 * whoever was removed cannot read later changes. So does a new guest, so that it cannot read earlier ones.
 *
 * @param plan - returns undefined if nothing is left to do; on a repeat, the earlier attempt may have landed
 * @returns warnings for the owner
 */
export async function changeAccess(
  device: Device,
  vault: Vault,
  plan: (access: Access, isRepeat: boolean) => Plan | undefined,
  signal: AbortSignal,
): Promise<string[]> {
  const { node } = device
  // A list that does not follow those at the hosts would end the copies for good. But a removal must not wait for a host.
  await vault.open(signal)
  if (vault.mayBeBehindHosts) await catchUpWithHosts(device, vault.address, signal).catch(() => undefined)
  let invitation: Invitation | undefined
  try {
    for (let warnings: string[] | undefined; ;) {
      signal.throwIfAborted()
      const opened = await vault.open(signal)
      const { version, keyring } = opened
      const { access, tree } = version
      requireOwner(node, access)
      const next = plan(access, warnings !== undefined)
      if (next === undefined) return warnings ?? []
      const orphans = access.keys.filter(({ issuer }) => roleOf(next, issuer) === undefined)
      const members = next.members
        .filter(({ peerId }) => !orphans.some((key) => key.peerId === peerId))
        .map((member) => (isNewGuest(node, vault.address.cell, access, member) ? { ...member, isGuest: true } : member))
      const [adopted, revoked] = next.adoptsKeys ? [orphans.map(markAgain), []] : [[], orphans]
      requireRoom(version, members)
      warnings = revoked.map((key) => `The recovery key ${keyIdOf(key)} is revoked, because a removed node issued it.`)
      if (invitation?.follows !== access.cid) {
        invitation?.release()
        invitation = undefined
        if (members.some(({ isGuest }) => isGuest)) {
          await requireUpgradedOwners(device, vault, opened, signal)
          invitation = new Invitation(node, opened)
        }
      }
      const isRemoval = access.members.some(({ peerId }) => roleOf({ members }, peerId) === undefined)
      const keys = invitation?.keyring ?? (isRemoval ? rotated(keyring) : keyring)
      for (const { peerId, role, isGuest } of keys.shared === undefined ? [] : members)
        if (isGuest || (role === 'owner' && roleOf(access, peerId) !== 'owner')) requireUpgraded(node, peerId)
      const syncsLinks = next.syncsLinks ?? keyring.syncsLinks === true
      const isDirect = next.isDirect ?? keyring.isDirect
      const home = next.home ?? keyring.home
      const draft = async (blocks: Blocks) => {
        const write = (before: Access, listed: readonly Member[]) =>
          writeAccess(blocks.put, node.privateKey, before, listed, { ...keys, syncsLinks, isDirect, home })
        const kept = next.syncsLinks === false ? await withoutLinks(opened, blocks, signal) : tree
        const written = await write(access, members)
        return {
          // A key's issuer is the signer of the list that adds it, so an adoption takes a second list.
          access: adopted.length === 0 ? written : await write(written, [...members, ...adopted]),
          tree: (await invitation?.reseal(blocks, kept)) ?? kept,
        }
      }
      if ((await vault.amend(version, draft, signal)) !== undefined) return warnings
    }
  } finally {
    invitation?.release()
  }
}

const rotated = (keyring: Keyring): Keyring => ({
  ...keyring,
  identities: [identityOf(), ...keyring.identities],
  shared: keyring.shared && keyring.shared + 1,
})

/** Gives a node a role, or removes it. */
export async function setRole(
  device: Device,
  vault: Vault,
  { peerId, role }: { peerId: string; role: Member['role'] | undefined },
  signal: AbortSignal,
): Promise<string[]> {
  const plan = (access: Access, isRepeat: boolean): Plan | undefined => {
    const isPromoted =
      role !== undefined && hasGuest(access, peerId) && seesPast(device.node, vault.address.cell, { peerId, role })
    if (roleOf(access, peerId) === role && !isPromoted) {
      // The removal of a node from its cell may have taken it off already.
      if (role !== undefined || isRepeat || device.node.membership.isRevoked(peerId, undefined)) return undefined
      throw new CodedError('E_INVALID_INPUT', `the folder is not shared with ${peerId}`, {
        hint: `${kairos('folder status', '"')} lists its nodes`,
      })
    }
    if (peerId === device.node.membership.self.peerId)
      throw new CodedError('E_FOLDER_DENIED', 'an owner cannot change its own role', {
        hint: 'make another node an owner, and run the command there',
      })
    const others = access.members.filter((member) => member.peerId !== peerId)
    return {
      members: role === undefined ? others : [...others, { peerId, role, ...(isPromoted && { isGuest: false }) }],
    }
  }
  return changeAccess(device, vault, plan, signal)
}

export async function setDirectSync(device: Device, vault: Vault, isDirect: boolean, signal: AbortSignal) {
  requireOwner(device.node, (await vault.open(signal)).version.access, 'turn direct sync on or off')
  const plan = ({ members }: Access) =>
    vault.opened!.keyring.isDirect === isDirect
      ? undefined
      : { members: members.map(({ peerId, role }) => ({ peerId, role })), isDirect }
  await changeAccess(device, vault, plan, signal)
}

/** Turning links off takes them out of the newest version. They stay on the disks. */
export async function setSymlinks(device: Device, vault: Vault, isOn: boolean, signal: AbortSignal): Promise<void> {
  requireOwner(device.node, (await vault.open(signal)).version.access, 'turn symbolic links on or off')
  const plan = ({ members }: Access) =>
    (vault.opened!.keyring.syncsLinks === true) === isOn
      ? undefined
      : { members: members.map(({ peerId, role }) => ({ peerId, role })), syncsLinks: isOn }
  await changeAccess(device, vault, plan, signal)
}
