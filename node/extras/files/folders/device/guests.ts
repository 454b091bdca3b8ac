/** Keeps the past of a folder from the guests that an owner invites. format/spec.md has the stored form. */
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../../protocols/shared/errors.ts'
import { rest } from '../../../../../protocols/shared/pause.ts'
import { hasDefaultRights } from '../../../../base/host/member-limit.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { isOnTrial } from '../../../../base/host/trial.ts'
import { namesOf } from '../../../../mesh/cell/index.ts'
import type { Lease } from '../../../../files/content/index.ts'
import {
  GUEST_FORMAT,
  identityOf,
  roleOf,
  Tree,
  type Access,
  type Blocks,
  type Keyring,
  type Member,
} from '../format/index.ts'
import type { Device, Opened, Vault } from './vault.ts'

const ASK_MS = 5000
const LOOK_MS = 20

/** The home cell draws the same line (home/guests.ts). A node that this one does not know counts as a guest. */
export function seesPast({ membership }: NodeContext, home: string, { peerId, role }: Member): boolean {
  if (role !== 'writer') return role === 'owner'
  const member = membership.recall(peerId)
  return member?.cell === home && hasDefaultRights(member.allow)
}

/** Tells whether listing this node makes it a new guest. A further recovery key is no guest. */
export const isNewGuest = (node: NodeContext, home: string, access: Access, member: Member): boolean =>
  roleOf(access, member.peerId) === undefined && member.mark === undefined && !seesPast(node, home, member)

/** Connects to a node, which tells its certificate and its release. A node that is off stays unknown. */
export async function meet({ network }: NodeContext, peerId: string, signal: AbortSignal): Promise<void> {
  if (network.status(peerId) !== undefined) return
  const deadline = anySignal([signal, AbortSignal.timeout(ASK_MS)])
  const isConnected = await network.connect(peerId, deadline).then(Boolean, () => false)
  while (isConnected && network.status(peerId) === undefined && !deadline.aborted) await rest(LOOK_MS, deadline)
  signal.throwIfAborted()
}

/** @returns undefined if the node is not connected */
const isOutdated = ({ network }: NodeContext, peerId: string): boolean | undefined =>
  network.status(peerId)?.version.startsWith('0.9.')

/** Release 0.9.0 cannot open a folder with guests as an owner or as a guest. Its other devices go on as before. */
export function requireUpgraded(node: NodeContext, peerId: string): void {
  if (isOutdated(node, peerId) !== true) return
  const name = namesOf(node)(peerId)
  throw new CodedError(
    'E_MEMBER_OUTDATED',
    `${name} runs release 0.9.0, which cannot keep a folder's past from a guest, so nothing was shared`,
    { hint: `upgrade ${name}, and repeat the command` },
  )
}

/** The first guest must not lock an owner out, so each owner must have shown its release, now or in a report. */
export async function requireUpgradedOwners(
  { node, home }: Device,
  vault: Vault,
  { version, keyring }: Opened,
  signal: AbortSignal,
): Promise<void> {
  if (keyring.shared !== undefined) return
  if (isOnTrial())
    throw new CodedError('E_MEMBER_OUTDATED', 'a folder cannot get its first guest while this release is on trial', {
      hint: `try again when ${kairos('update status')} shows that the release is confirmed`,
    })
  const { membership } = node
  const owners = version.access.members
    .filter(({ peerId, role }) => role === 'owner' && peerId !== membership.self.peerId)
    .flatMap(({ peerId }) => (membership.isRevoked(peerId, undefined) ? [] : peerId))
  await Promise.all(owners.map((peerId) => meet(node, peerId, signal)))
  for (const peerId of owners) requireUpgraded(node, peerId)
  const away = owners.filter((peerId) => isOutdated(node, peerId) === undefined)
  const reports = away.length === 0 ? [] : (await home.devices(vault.address, null, signal)).flat()
  const unknown = away.find(
    (owner) => !reports.some(({ peerId, report }) => peerId === owner && (report?.format ?? 1) >= GUEST_FORMAT),
  )
  if (unknown === undefined) return
  const name = namesOf(node)(unknown)
  throw new CodedError(
    'E_MEMBER_OUTDATED',
    `the owner ${name} cannot be reached, and may run a release that cannot keep a folder's past from a guest, so nothing was shared`,
    {
      hint: `start ${name} with this release, and repeat the command; if it is gone for good, run ${kairos(`folder unshare ${vault.address.id.slice(0, 12)} ${unknown}`)}`,
    },
  )
}

/**
 * The new identity of an invitation, and the listings that are written for it. They outlast a lost race, so that the
 * next attempt writes only what has changed, and a busy writer cannot put the invitation off for ever.
 */
export class Invitation {
  /** The access list that the invitation follows. Under another one, a node may have been removed that has the identity. */
  readonly follows: string
  readonly keyring: Keyring
  readonly #before: Keyring
  readonly #lease: Lease
  readonly #done = new Map<string, Promise<string>>()

  constructor({ content }: NodeContext, { version, keyring }: Opened) {
    this.follows = version.access.cid
    this.#before = keyring
    this.keyring = { ...keyring, identities: [identityOf()].concat(keyring.identities), shared: 1 }
    this.#lease = content.local.hold()
  }

  /** Returns the tree as the guest can read it. */
  async reseal(blocks: Blocks, tree: string): Promise<string> {
    const put: Blocks['put'] = (cid, bytes) => this.#lease.add(cid).then(() => blocks.put(cid, bytes))
    return new Tree({ get: blocks.get, put }, this.#before).reseal(tree, this.keyring, this.#done).catch(explainLoss)
  }

  release(): void {
    this.#lease.release()
  }
}

function explainLoss(cause: unknown): never {
  if (codeOf(cause) !== 'E_CONTENT_NOT_FOUND') throw cause
  throw new CodedError(
    'E_CONTENT_NOT_FOUND',
    'a guest needs the keys of all present files, and a stored file cannot be read, so nothing was shared',
    { hint: `${kairos('folder status FOLDER --verify')} repairs the file or names it; then repeat the command`, cause },
  )
}
