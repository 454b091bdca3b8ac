/** Issues, lists and revokes further recovery keys. */
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { rest } from '../../../../../protocols/shared/pause.ts'
import { demand } from '../../../../base/http/rights.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import { formatIdentity, identityOf, markOf, peerIdOfKey, readVersion, roleOf } from '../format/index.ts'
import type { Folders } from './folders.ts'
import { addFolderKey, listFolderKeys, revokeFolderKey, type KeyRow } from './key-routes.ts'
import { changeAccess, keyIdOf } from './sharing.ts'
import type { Device, Vault } from './vault.ts'

const FIRST: KeyRow = { key: 'first', issuer: null, issuerName: null, issued: null }
const HOSTS_WAIT_MS = 10_000

/** A key recovers nothing until a host has a version that lists it, so this waits for the hosts, and names the others. */
async function hostWarnings({ home }: Device, vault: Vault, peerId: string, ended: AbortSignal) {
  const signal = anySignal([ended, AbortSignal.timeout(HOSTS_WAIT_MS)])
  for (; ; await rest(250, signal)) {
    signal.throwIfAborted()
    const { hosts } = await home.copies(vault.address, signal)
    if (hosts.length === 0)
      return [`The folder has no host to recover it from. ${kairos('folder hosts', '"')} adds one.`]
    const behind = []
    for (const copy of hosts)
      if (copy.version === null || !roleOf((await readVersion(vault.get(signal), copy.version)).access, peerId))
        behind.push(copy)
    if (behind.some(({ state }) => state === 'fetching')) continue
    return behind.map(({ host, state }) => `The host ${host} has not confirmed a version with this key (${state}).`)
  }
}

async function issue(device: Device, vault: Vault, signal: AbortSignal) {
  const key = identityOf()
  const peerId = peerIdOfKey(key)
  const entry = { peerId, role: 'reader', mark: markOf(key, vault.address.id, device.node.clock.now()) } as const
  const notes = await changeAccess(
    device,
    vault,
    (access) => (roleOf(access, peerId) === undefined ? { members: [...access.members, entry] } : undefined),
    signal,
  )
  const warnings = await hostWarnings(device, vault, peerId, signal).catch(() => [
    `The key works at a host once ${kairos('folder status', '"')} shows that copy as held.`,
  ])
  return { key: keyIdOf(entry), recoveryKey: formatIdentity(key), warnings: [...notes, ...warnings] }
}

export function keyHandlers(folders: Folders): Handler[] {
  const { device } = folders
  const { membership } = device.node
  return [
    serve(listFolderKeys, async ({ params, caller, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      demand(caller, 'folder.read', name)
      const further = (await vault.open(signal)).version.access.keys.map((key) => ({
        key: keyIdOf(key),
        issuer: key.issuer,
        issuerName: membership.member(key.issuer)?.name ?? null,
        issued: new Date(key.issuedAt).toISOString(),
      }))
      return { name, id, keys: [FIRST, ...further] }
    }),
    serve(addFolderKey, async ({ params, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      return { name, id, ...(await issue(device, vault, signal)) }
    }),
    serve(revokeFolderKey, async ({ params: { key, ...params }, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      if (key === FIRST.key)
        throw new CodedError('E_FOLDER_DENIED', 'the first recovery key cannot be revoked', {
          hint: `if somebody else has it, run ${kairos('folder rm --everywhere', '"')}, and add the directory as a new folder`,
        })
      const warnings = await changeAccess(
        device,
        vault,
        ({ keys, members }, isRepeat) => {
          const revoked = keys.find((one) => keyIdOf(one) === key.toLowerCase())
          if (revoked !== undefined) return { members: members.filter(({ peerId }) => peerId !== revoked.peerId) }
          if (isRepeat) return undefined
          throw new CodedError('E_FOLDER_UNKNOWN', 'the folder has no recovery key with this id', {
            hint: `${kairos(`folder key ls ${name}`, '"')} lists the ids`,
          })
        },
        signal,
      )
      return { name, id, key, warnings }
    }),
  ]
}
