/** Turns the sync of symbolic links on and off. Releases before 0.6.0 refuse every directory that has a stored link. */
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isOnTrial } from '../../../base/host/trial.ts'
import { Tree, type Blocks } from '../format/index.ts'
import { LEVEL, namesOf } from '../home/releases.ts'
import { Mirror } from '../sync/remote.ts'
import { isLink, Tree as Paths, type RemoteEntry } from '../sync/tree.ts'
import type { Device, Opened, Vault } from './vault.ts'

const ASK_MS = 3000

/** Returns the devices that have an older release, and those whose release neither this node nor the home cell knows. */
async function behind({ node, home }: Device, vault: Vault, peerIds: string[], signal: AbortSignal) {
  const [rows] = await Promise.all([
    home.devices(vault.address, null, anySignal([signal, AbortSignal.timeout(ASK_MS)])),
    home.releases.contact(peerIds, signal, 0, LEVEL['0.6.0']),
  ])
  const levelOf = (peerId: string): number => {
    const heard = node.network.status(peerId) === undefined ? rows.flat().filter((row) => row.peerId === peerId) : []
    return Math.max(home.releases.levelOf(peerId), ...heard.map(({ level }) => level))
  }
  const unknown = peerIds.filter((peerId) => levelOf(peerId) === LEVEL.unknown)
  const older = peerIds.filter((peerId) => !unknown.includes(peerId) && levelOf(peerId) < LEVEL['0.6.0'])
  return { older: namesOf(node, older), unknown: namesOf(node, unknown) }
}

export async function requireLinkReaders(device: Device, vault: Vault, peerIds: string[], signal: AbortSignal) {
  if (isOnTrial())
    throw new CodedError('E_MEMBER_OUTDATED', 'this release is on trial, and the one before it may not read links', {
      hint: 'try again when `kairos update status` shows that the update is confirmed',
    })
  const { older, unknown } = await behind(device, vault, peerIds, signal)
  if (older === '' && unknown === '') return
  const facts = [older && `an older one was last seen on ${older}`, unknown && `that of ${unknown} is not known`]
  const remedies = [older && `upgrade and start ${older}`, unknown && `start ${unknown}`]
  throw new CodedError(
    'E_MEMBER_OUTDATED',
    `symbolic links need release 0.6.0 on every device of the folder, but ${facts.filter(Boolean).join(', and ')}`,
    { hint: `${remedies.filter(Boolean).join(', ')}, or remove a device with "kairos folder unshare"` },
  )
}

/** Refuses to share a folder that has links with an older node. @returns a warning if the node's release is not known */
export async function checkNewcomer(device: Device, vault: Vault, peerId: string, signal: AbortSignal) {
  const { older, unknown } = await behind(device, vault, [peerId], signal)
  if (older !== '')
    throw new CodedError('E_MEMBER_OUTDATED', `the folder syncs symbolic links, which ${older} cannot read`, {
      hint: `upgrade ${older} to 0.6.0, or run "kairos folder symlinks ${vault.address.id.slice(0, 12)} off"`,
    })
  return unknown === '' ? [] : [`Make sure that ${unknown} runs 0.6.0, because the folder syncs symbolic links.`]
}

/** Returns the top directory of a version without its links. */
export async function withoutLinks(vault: Vault, { version, keyring }: Opened, blocks: Blocks, signal: AbortSignal) {
  const paths = new Paths<RemoteEntry>()
  if (!(await new Mirror(paths, vault).follow(version.tree, signal)))
    throw new CodedError('E_CONTENT_NOT_FOUND', 'a stored directory cannot be read, so its links cannot be removed', {
      hint: '"kairos folder status" names the directory',
    })
  const links = paths.entries().filter(([, entry]) => isLink(entry))
  return new Tree(blocks, keyring).change(version.tree, links.map(([path]) => ({ path, entry: undefined })).toArray())
}
