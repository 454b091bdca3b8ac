/** An owner makes its own cell the home of a folder whose home cell has left (docs/internals/folder-home.md, "A new home"). */
import { CID } from 'multiformats/cid'
import { elsewhere, kairos, suggest } from '../../../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { memberId } from '../../../../../protocols/shared/peer-id.ts'
import { someOf } from '../../../../base/cli/text.ts'
import { callNode } from '../../../../mesh/calls/index.ts'
import { hasLeftMesh } from '../../../../mesh/membership/index.ts'
import type { Lease } from '../../../../files/content/index.ts'
import { sharedContent } from '../../../../files/shared-content/index.ts'
import { newestFirst, openAsNode, readVersion, roleOf, Tree } from '../format/index.ts'
import type { Access, Blocks, Get, TreeChange, Version } from '../format/index.ts'
import { linksBelow } from '../home/deltas.ts'
import { lendLastSeen } from '../peer-routes.ts'
import { Mirror } from '../sync/remote.ts'
import { Tree as Paths, type RemoteEntry } from '../sync/tree.ts'
import { piecesOf, readerOf } from './blocks.ts'
import type { Joined } from './joined.ts'
import { continuesLists, otherOperators } from './new-home.ts'
import { changeAccess, membersOf } from './sharing.ts'
import { restoreSpare } from './spare-version.ts'
import { commitVersion, Vault, type Device } from './vault.ts'
import { adviceOnLeftHome, adviceOnNewFolder } from './waiting.ts'

/** What the remaining devices and hosts have of a folder. */
interface Remains {
  newest: Version
  get: Get
  hosts: string[]
  /** The cells that did not answer. */
  silent: string[]
}

/** Stands for the top listing among the missing paths. */
const WHOLE = 'the list of its files'

const isLost = (error: unknown): boolean => codeOf(error) === 'E_CONTENT_NOT_FOUND'
const lastSeenOf = (folder: Joined): string | undefined => folder.vault.opened?.version.cid ?? folder.lastSeen()

/** Answers an owner that is about to move the folder. Everybody else gets the answer of a device that has nothing. */
export async function lendToOwner({ node }: Device, folder: Joined | undefined, asker: string): Promise<string | null> {
  const cid = folder && hasLeftMesh(node, folder.record.cell) ? lastSeenOf(folder) : undefined
  const get: Get = async (block) => (await node.content.stored(block)) ?? Promise.reject(new Error('it is not stored'))
  const version = cid === undefined ? undefined : await readVersion(get, cid).catch(() => undefined)
  if (version === undefined || roleOf(version.access, asker) !== 'owner') return null
  await (await node.load(sharedContent)).lend(asker, [version.cid])
  return version.cid
}

/** @param lease - keeps every block that is read from gc */
async function gather({ node, home }: Device, folder: Joined, lease: Lease, signal: AbortSignal): Promise<Remains> {
  const { id, lists } = folder.record
  const { self } = node.membership
  // A cell that was voted out may still answer.
  await folder.vault.open(signal).catch(() => undefined)
  const [offered, sources] = [
    new Set([lastSeenOf(folder), folder.lastSeen()]),
    new Set([folder.vault.answered?.peerId]),
  ]
  offered.add(await restoreSpare(node, folder.spareFile, lease))
  const [hosts, silent] = [[], []] as [string[], string[]]
  const askHost = async (cell: string): Promise<void> => {
    const { versions, peerId } = await home.kept({ id, cell }, signal)
    for (const version of versions) offered.add(version)
    if (versions.length > 0) sources.add(peerId)
    if (versions.length > 0 && cell !== self.cell) hosts.push(cell)
  }
  await Promise.all([self.cell, ...otherOperators(node)].map((cell) => askHost(cell).catch(() => silent.push(cell))))
  const asked = new Set([self.peerId])
  for (;;) {
    const holders = [...sources].flatMap((peerId) => (peerId && peerId !== self.peerId ? memberId(peerId) : []))
    const fetch = node.content.fetching({ holders, maySearch: () => false })
    const get: Get = (cid) => lease.add(cid).then(() => fetch(cid, signal))
    const read = await Promise.all(
      Array.from(offered, (cid) => cid && readVersion(get, cid, id).catch(() => undefined)),
    )
    signal.throwIfAborted()
    const [newest] = read
      .flatMap((one) => (one && continuesLists(lists, one.access.hashes) ? one : []))
      .sort(newestFirst)
    if (newest === undefined)
      throw new CodedError('E_FOLDER_UNKNOWN', 'neither this device nor a host has a stored version of the folder', {
        hint: adviceOnNewFolder(id).text,
      })
    // A later version may list further devices.
    const devices = newest.access.members.filter(({ peerId }) => !asked.has(peerId) && node.membership.recall(peerId))
    if (devices.length === 0) return { newest, get, hosts: hosts.sort(), silent: silent.sort() }
    const askDevice = async (peerId: string): Promise<void> => {
      asked.add(peerId)
      // A device that is away keeps its files, and merges them when it follows.
      const version = await callNode(node, peerId, lendLastSeen, { id }, { signal }).catch(() => null)
      if (version === null) return
      offered.add(version)
      sources.add(peerId)
    }
    await Promise.all(devices.map(({ peerId }) => askDevice(peerId)))
  }
}

async function isWhole(roots: readonly string[], get: Get): Promise<boolean> {
  try {
    for (let level = roots.map((cid) => CID.parse(cid)); level.length > 0;)
      level = [...(await linksBelow(level, get)).values()]
    return true
  } catch (error) {
    if (isLost(error)) return false
    throw error
  }
}

/** Returns the files of a damaged version that can be fetched, and the paths that cannot. */
async function salvage({ node }: Device, { newest, get }: Remains, signal: AbortSignal) {
  const keyring = await openAsNode(get, newest.access, node.privateKey)
  const [paths, changes, missing] = [new Paths<RemoteEntry>(), [] as TreeChange[], [] as string[]]
  const reader = readerOf(
    () => get,
    () => keyring,
  )
  await new Mirror(paths, reader).follow(newest.tree, signal).catch((error: unknown) => {
    if (!isLost(error)) throw error
    missing.push(WHOLE)
  })
  for (const [path, entry] of paths.entries()) {
    if (entry.kind === 'directory') continue
    const file = entry.kind === 'file' ? { ...entry, pieces: piecesOf(entry) } : undefined
    if (
      file &&
      (await isWhole(
        file.pieces.map(({ cid }) => cid),
        get,
      ))
    )
      changes.push({ path, entry: file })
    else missing.push(path)
  }
  const draft = async (blocks: Blocks) => ({
    access: newest.access,
    tree: await new Tree(blocks, keyring).change(undefined, changes),
  })
  return { draft, missing }
}

/** Gives this node's cell the newest version. @returns warnings for the owner */
async function plant(device: Device, folder: Joined, remains: Remains, force: boolean, signal: AbortSignal) {
  const { newest, get, silent } = remains
  const { cell } = device.node.membership.self
  const warnings: string[] = []
  const doubt = (problem: string, remedy: string): void => {
    if (!force)
      throw new CodedError('E_FOLDER_INCOMPLETE', problem, { hint: `${remedy}, or move the folder with --force` })
    warnings.push(`The folder was moved although ${problem}.`)
  }
  if (silent.length > 0)
    doubt(`${someOf(silent)} did not answer, and may keep a newer version`, 'repeat this when every operator answers')
  if (await isWhole([newest.cid], get)) {
    await device.home.commit({ id: newest.id, cell }, { base: null, version: newest.cid }, signal)
    return warnings
  }
  const { draft, missing } = await salvage(device, remains, signal)
  const known = folder.sync.paths()
  const absent = missing.filter((path) => (path === WHOLE ? folder.record.only !== undefined : !known.has(path)))
  if (absent.length > 0)
    doubt(
      `no device or host that answered can give ${someOf(absent)}`,
      'a device that has these files sends them after the move; connect it first',
    )
  // The counters begin anew, so every device sees a rollback: it deletes nothing, and sends what the version lacks.
  await commitVersion(device, { cell, get }, draft, signal)
  return warnings
}

function requireMovable({ node }: Device, { id, cell }: Joined['record']): void {
  const own = node.membership.self.cell
  if (!hasLeftMesh(node, cell))
    throw new CodedError('E_FOLDER_HOME', `the home cell ${cell} has not left the mesh, so the folder stays there`, {
      hint: `if ${cell} is gone for good, run ${kairos(`validator move remove-operator ${cell}`)} first, or ${kairos('recover')} if the chain has halted`,
    })
  if (hasLeftMesh(node, own))
    throw new CodedError('E_FOLDER_HOME', `the cell ${own} of this device has left the mesh`, {
      hint: suggest`run ${elsewhere('folder move', [id.slice(0, 12)])} on an owner in another cell`,
    })
}

/** Commits the access list that names the new home, and lacks the nodes that have left. @returns warnings for the owner */
async function signMove(device: Device, vault: Vault, signal: AbortSignal): Promise<string[]> {
  const [{ node }, { id, cell }] = [device, vault.address]
  const { gone = [], unknown = [] } = Object.groupBy(membersOf(node, vault), ({ peerId }) => {
    const member = node.membership.recall(peerId)
    return member === undefined ? 'unknown' : hasLeftMesh(node, member.cell) ? 'gone' : 'present'
  })
  const stays = (member: { peerId: string }): boolean => !gone.some(({ peerId }) => peerId === member.peerId)
  const plan = ({ members }: Access) =>
    vault.opened!.keyring.home === cell ? undefined : { members: members.filter(stays), home: cell }
  const warnings = await changeAccess(device, vault, plan, signal)
  const named = (some: typeof gone): string => someOf(some.map(({ name, peerId }) => name ?? peerId))
  if (gone.length > 0) warnings.push(`These nodes have left the mesh, and were taken off the folder: ${named(gone)}.`)
  if (unknown.length > 0)
    warnings.push(
      `This node does not know the cell of ${named(unknown)}. Take a node that has left off the folder with ${kairos(`folder unshare ${id.slice(0, 12)} PEER`)}.`,
    )
  return warnings
}

/** A move that was interrupted can be repeated. */
export async function moveFolder(device: Device, folder: Joined, force: boolean, signal: AbortSignal) {
  const { node, home } = device
  const [{ id, lists }, { cell, peerId: self }] = [folder.record, node.membership.self]
  requireMovable(device, folder.record)
  const [vault, lease] = [new Vault(device, { id, cell }), node.content.local.hold()]
  try {
    const remains = await gather(device, folder, lease, signal)
    const { access } = remains.newest
    if (roleOf(access, self) !== 'owner')
      throw new CodedError('E_FOLDER_DENIED', 'only an owner can move a folder', { hint: adviceOnLeftHome(id).text })
    const isPlanted = (await home.head(vault.address, signal)) !== null
    const warnings = isPlanted ? [] : await plant(device, folder, remains, force, signal)
    if (!continuesLists(lists, (await vault.open(signal)).version.access.hashes))
      throw new CodedError('E_FOLDER_HOME', `the cell ${cell} still has an outdated state of this folder`, {
        hint: `move it on an owner in another cell, or ${adviceOnNewFolder(id).text}`,
      })
    warnings.push(...(await signMove(device, vault, signal)))
    warnings.push(...(await keepHosts(device, vault, remains.hosts, signal)))
    return { cell, lists: vault.opened!.version.access.hashes, warnings }
  } finally {
    lease.release()
  }
}

/** A host allows space to each cell by itself, so it may refuse the new home. */
async function keepHosts({ home }: Device, { address }: Vault, hosts: readonly string[], signal: AbortSignal) {
  const [kept, warnings] = [[], []] as [string[], string[]]
  for (const host of hosts)
    await home.setHosts(address, [...kept, host], signal).then(
      () => kept.push(host),
      (error: unknown) =>
        warnings.push(
          `${host} gets no new versions: ${messageOf(error)}. When it has allowed the space, run ${kairos(`folder hosts ${address.id.slice(0, 12)} --with ${hosts.join()}`)}.`,
        ),
    )
  return warnings
}
