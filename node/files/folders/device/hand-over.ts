import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { roleOf, type Access } from '../format/index.ts'
import { isGone, refuseLastOwner } from '../home/restored.ts'
import { UNANSWERED } from '../sync/causes.ts'
import type { Folders } from './folders.ts'
import { changeAccess, membersOf, setRole } from './sharing.ts'

/**
 * Prepares for the end of this device: the successor becomes an owner of each folder that this device owns, and the
 * home cells get the changes that are only here. Other members read the errors, so these name a folder by its id.
 *
 * @param requireConsent - throws unless the successor may be given a key
 */
export async function handOver(
  folders: Folders,
  peerId: string,
  requireConsent: () => void,
  signal: AbortSignal,
): Promise<void> {
  const { self } = folders.device.node.membership
  for (const id of await idsOf(folders, signal)) {
    const fail = (cause: unknown): never => {
      throw obstacleOf(id, self.name, cause)
    }
    const { vault } = await folders.find(id, signal)
    const { access } = (await vault.open(signal).catch(fail)).version
    const [role, joined] = [roleOf(access, self.peerId), folders.local(id)]
    if (role === 'owner' && roleOf(access, peerId) !== role) {
      requireConsent()
      await setRole(folders.device, vault, { peerId, role }, signal).catch(fail)
    }
    if (role === 'reader' || joined === undefined) continue
    const { state } = await joined.scanned(signal, { mayDelay: false }).catch(fail)
    if (state !== 'in sync' && state !== 'incomplete') fail(new Error(`its state is "${state}"`))
  }
}

/** Takes this device's predecessor off each folder that this device owns. Printed recovery keys stay valid. */
export async function takeOver(folders: Folders, old: string, signal: AbortSignal): Promise<void> {
  const { membership, log } = folders.device.node
  const plan = (access: Access) =>
    roleOf(access, old) === undefined
      ? undefined
      : { members: access.members.filter(({ peerId }) => peerId !== old), adoptsKeys: true as const }
  for (const id of await idsOf(folders, signal)) {
    const { vault } = await folders.find(id, signal)
    try {
      if (roleOf((await vault.open(signal)).version.access, membership.self.peerId) === 'owner')
        await changeAccess(folders.device, vault, plan, signal)
    } catch (cause) {
      if (vault.address.cell === membership.self.cell) throw obstacleOf(id, membership.self.name, cause)
      // Another operator must not hold up a revocation. `folder status` goes on naming the removed node.
      log
        .forComponent('kairos:folders')
        .warn('the predecessor still has the key of a folder', { id, error: messageOf(cause) })
    }
  }
}

/** Checks the folders that this full node syncs with other cells. Its own cell knows the owners of the rest. */
export async function requireOtherOwners({ device: { node }, joined }: Folders, signal: AbortSignal): Promise<void> {
  const { self } = node.membership
  const owned: { id: string }[] = []
  for (const { record, vault } of joined) {
    if (record.cell === self.cell) continue
    await vault.open(signal).catch((cause: unknown) => {
      // While the home cell is away, the last list that this device has seen decides.
      if (vault.opened === undefined && UNANSWERED.test(codeOf(cause))) throw obstacleOf(record.id, self.name, cause)
    })
    const owners = membersOf(node, vault).filter(
      ({ peerId, role }) => role === 'owner' && !isGone(node, node.cellState!.tree, peerId),
    )
    if (owners.length === 1 && owners[0]!.peerId === self.peerId) owned.push(record)
  }
  refuseLastOwner(owned)
}

async function idsOf(folders: Folders, signal: AbortSignal): Promise<string[]> {
  const { offers, silent } = await folders.offers(true, signal)
  if (silent.includes(folders.device.node.membership.self.cell))
    throw new CodedError('E_NO_QUORUM', 'the cell has not listed its folders')
  return [...Array.from(folders.joined, ({ record }) => record), ...offers].map(({ id }) => id)
}

function obstacleOf(id: string, name: string, cause: unknown): CodedError {
  const advice = UNANSWERED.test(codeOf(cause))
    ? `the folder ${id.slice(0, 12)} is waiting for its home cell; if that is another cell and gone for good, run \`kairos folder move ${id.slice(0, 12)}\` or \`kairos folder rm ${id.slice(0, 12)}\` on ${name}`
    : `run \`kairos folder status ${id.slice(0, 12)}\` on ${name}, and mend the folder or remove it there`
  return new CodedError(codeOf(cause), `${advice} (${messageOf(cause)})`, { cause })
}
