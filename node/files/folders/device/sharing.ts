/** Sharing and unsharing are commits with one more access list. */
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../protocols/shared/peer-id.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { identityOf, roleOf, writeAccess, type Access, type Blocks, type Member } from '../format/index.ts'
import type { FolderStatus } from './routes.ts'
import type { Vault } from './vault.ts'

export function membersOf({ membership }: NodeContext, vault: Vault): FolderStatus['members'] {
  const members = vault.opened?.version.access.members ?? []
  return members.map(({ peerId, role }) => ({ peerId, name: membership.member(peerId)?.name ?? null, role }))
}

function isPeerId(text: string): boolean {
  try {
    return memberId(text).type === 'Ed25519'
  } catch {
    return false
  }
}

/** Any cell can name a node as it likes, so a name must be unique in the mesh. */
export function peerIdFor({ membership }: NodeContext, given: string): string {
  if (isPeerId(given)) return String(memberId(given))
  const known = [membership.self, ...membership.members()].filter(({ name }) => name === given)
  const choices = new Map(known.map(({ peerId, cell }) => [peerId, `${peerId} (cell ${cell})`]))
  if (choices.size === 1) return known[0]!.peerId
  const problem = choices.size === 0 ? 'no known node is' : 'several nodes are'
  throw new CodedError('E_INVALID_INPUT', `${problem} called "${given}"`, {
    hint: ['give the peer id that "kairos id" prints on that node', ...choices.values()].join('; '),
  })
}

export function requireOwner({ membership }: NodeContext, access: Access): void {
  if (roleOf(access, membership.self.peerId) !== 'owner')
    throw new CodedError('E_FOLDER_DENIED', 'only an owner can change who has a folder', {
      hint: '"kairos folder status" lists the owners; run the command on one of them',
    })
}

/** Gives a node a role, or removes it. A removal adds an identity, so that the node cannot read later changes. */
export async function setRole(
  node: NodeContext,
  vault: Vault,
  { peerId, role }: { peerId: string; role: Member['role'] | undefined },
  signal: AbortSignal,
): Promise<void> {
  const self = node.membership.self.peerId
  for (;;) {
    signal.throwIfAborted()
    const { version, keyring } = await vault.open(signal)
    const { access, tree } = version
    requireOwner(node, access)
    if (roleOf(access, peerId) === role) {
      if (role !== undefined) return
      throw new CodedError('E_INVALID_INPUT', `the folder is not shared with ${peerId}`, {
        hint: '"kairos folder status" lists its nodes',
      })
    }
    if (peerId === self)
      throw new CodedError('E_FOLDER_DENIED', 'an owner cannot change its own role', {
        hint: 'make another node an owner, and run the command there',
      })
    const others = access.members.filter((member) => member.peerId !== peerId)
    const members = role === undefined ? others : [...others, { peerId, role }]
    const keys = role === undefined ? { ...keyring, identities: [identityOf(), ...keyring.identities] } : keyring
    const draft = async ({ put }: Blocks) => ({
      access: await writeAccess(put, node.privateKey, access, members, keys),
      tree,
    })
    if ((await vault.amend(version, draft, signal)) !== undefined) return
  }
}
