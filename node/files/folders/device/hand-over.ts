import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { roleOf } from '../format/index.ts'
import type { Folders } from './folders.ts'
import { setRole } from './sharing.ts'

/**
 * Prepares for the end of this device: the successor becomes an owner of each folder that this device owns, and the
 * home cells get the changes that are only here. Other members read the errors, so these name a folder by its id.
 */
export async function handOver(folders: Folders, peerId: string, signal: AbortSignal): Promise<void> {
  const { self } = folders.device.node.membership
  const { offers, silent } = await folders.offers(true, signal)
  if (silent.includes(self.cell)) throw new CodedError('E_NO_QUORUM', 'the cell has not listed its folders')
  for (const { id } of [...Array.from(folders.joined, ({ record }) => record), ...offers]) {
    const { vault } = await folders.find(id, signal)
    const joined = folders.local(id)
    try {
      const role = roleOf((await vault.open(signal)).version.access, self.peerId)
      if (role === 'owner') await setRole(folders.device, vault, { peerId, role }, signal)
      if (role === 'reader' || joined === undefined) continue
      const { state } = await joined.scanned(signal, { mayDelay: false })
      if (state !== 'in sync' && state !== 'incomplete') throw new Error(`its state is "${state}"`)
    } catch (cause) {
      const short = id.slice(0, 12)
      const message = `run \`kairos folder status ${short}\` on ${self.name}, and mend the folder or remove it there (${messageOf(cause)})`
      throw new CodedError(codeOf(cause), message, { cause })
    }
  }
}
