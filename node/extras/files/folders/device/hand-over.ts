import { elsewhere, suggest, type Advice } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { roleOf, type Access } from '../format/index.ts'
import { UNANSWERED } from '../sync/causes.ts'
import type { Folders } from './folders.ts'
import { changeAccess, setRole } from './sharing.ts'

/**
 * Prepares for the end of this device: the successor becomes an owner of each folder that this device owns.
 * Other members read the errors, so these name a folder by its id.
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
    if (roleOf(access, self.peerId) !== 'owner' || roleOf(access, peerId) === 'owner') continue
    requireConsent()
    await setRole(folders.device, vault, { peerId, role: 'owner' }, signal).catch(fail)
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

async function idsOf(folders: Folders, signal: AbortSignal): Promise<string[]> {
  const { offers, silent } = await folders.offers(true, signal)
  if (silent.includes(folders.device.node.membership.self.cell))
    throw new CodedError('E_NO_QUORUM', 'the cell has not listed its folders')
  return [...Array.from(folders.joined, ({ record }) => record), ...offers].map(({ id }) => id)
}

/** @param isAway - the folder's home cell does not answer */
export function adviseOnObstacle(id: string, name: string, isAway: boolean): Advice {
  return isAway
    ? suggest`the folder ${id} is waiting for its home cell; if that is another cell and gone for good, run ${elsewhere('folder move', [id])} or ${elsewhere('folder rm', [id])} on ${name}`
    : suggest`run ${elsewhere('folder status', [id])} on ${name}, and mend the folder or remove it there`
}

function obstacleOf(id: string, name: string, cause: unknown): CodedError {
  const advice = adviseOnObstacle(id.slice(0, 12), name, UNANSWERED.test(codeOf(cause)))
  return new CodedError(codeOf(cause), `${advice.text} (${messageOf(cause)})`, { cause })
}
