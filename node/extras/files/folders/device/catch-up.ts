/**
 * A restored home cell is behind its hosts, which then refuse its versions. An owner mends that with one commit. It takes
 * over the files and the access lists that only a host has, and adds a list, which outranks every earlier version.
 * If the cell has overtaken the host meanwhile (home/overtaken.ts), only the files are missing.
 */
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { hosting } from '../../hosting/index.ts'
import {
  continuesAccess,
  newestFirst,
  openAsNode,
  readVersion,
  roleOf,
  Tree,
  writeAccess,
  type Blocks,
  type Get,
  type Keyring,
  type TreeChange,
  type Version,
} from '../format/index.ts'
import type { FolderAddress } from '../home/types.ts'
import { conflictPath } from '../sync/names.ts'
import { precedes, tracesOf } from '../sync/past.ts'
import type { StoredFile, VersionReader } from '../sync/ports.ts'
import { Mirror } from '../sync/remote.ts'
import { isLink, Tree as Paths, upFrom, type RemoteEntry } from '../sync/tree.ts'
import { noPut, piecesOf, readerOf } from './blocks.ts'
import { hostBlocks } from './host-search.ts'
import { Vault, type Device } from './vault.ts'

const SEARCH_MS = 10_000

/** Returns the best version at a host that outranks the head, and whose access lists continue those of the head. */
async function aheadOf({ node }: Device, { cell }: FolderAddress, head: Version, signal: AbortSignal) {
  const search = anySignal([signal, AbortSignal.timeout(SEARCH_MS)])
  const { heads } = await (await node.load(hosting)).find(head.access.recoveryKey, search)
  for (const { host, version, list, sequence, ...kept } of heads) {
    if (kept.cell !== cell || (list - head.access.hashes.length || sequence - head.sequence) <= 0) continue
    const get = hostBlocks(node, [host], signal)
    const newer = await readVersion(get, version, head.id).catch(() => undefined)
    if (newer !== undefined && continuesAccess(head, newer) && newestFirst(newer, head) < 0) return { host, get, newer }
  }
  return undefined
}

async function pathsOf(reader: VersionReader, { tree }: Version, signal: AbortSignal): Promise<Paths<RemoteEntry>> {
  const paths = new Paths<RemoteEntry>()
  if (await new Mirror(paths, reader).follow(tree, signal)) return paths
  throw new Error('a directory of the folder cannot be listed')
}

/** Returns the changes that add to the head what only the host's version has. They delete nothing. */
async function lostChanges(
  vault: Vault,
  { host, newer, ours, theirs }: { host: string; newer: Version } & Record<'ours' | 'theirs', Paths<RemoteEntry>>,
  signal: AbortSignal,
): Promise<TreeChange[]> {
  const differing = theirs
    .entries()
    .flatMap(([path, file]) => {
      const own = ours.get(path)
      return file.kind !== 'file' || (own?.kind === 'file' && own.hash === file.hash) ? [] : [{ path, file, own }]
    })
    .toArray()
  const paths = differing.map(({ path }) => path)
  const { traces } = await tracesOf(vault, paths, signal)
  const put = (path: string, file: StoredFile): TreeChange => ({ path, entry: { ...file, pieces: piecesOf(file) } })
  return differing.flatMap(({ path, file, own }) => {
    const { hashes, since } = traces.get(path)!
    if (own?.kind === 'file' && precedes(since, newer)) return put(path, file)
    if (hashes.has(file.hash)) return []
    if (own?.kind === 'file' && own.mtimeMs < file.mtimeMs)
      return [put(conflictPath(path, host, own.hash, 0), own), put(path, file)]
    // A second host, or a merge that is repeated, must not make another conflict copy.
    if (vault.answered!.hosts.some((one) => ours.get(conflictPath(path, one, file.hash, 0)))) return []
    const taken = own === undefined ? upFrom(path).find((above) => ours.get(above)?.kind === 'file') : path
    return put(taken === undefined ? path : conflictPath(taken, host, file.hash, 0) + path.slice(taken.length), file)
  })
}

/** The files of a version with an earlier keyring may be encrypted to identities that the guests lack. */
async function withKeys(changes: TreeChange[], get: Get, earlier: Keyring): Promise<TreeChange[]> {
  const [tree, keyed] = [new Tree({ get, put: noPut }, earlier), [] as TreeChange[]]
  for (const { path, entry } of changes)
    keyed.push({ path, entry: entry?.kind === 'file' ? await tree.withKeys(entry) : entry })
  return keyed
}

/** Adds the files of the hosts' versions that the head has overtaken. @returns false if another device committed first */
async function mergeOvertaken({ node, home }: Device, vault: Vault, signal: AbortSignal): Promise<boolean> {
  const { address } = vault
  const search = anySignal([signal, AbortSignal.timeout(SEARCH_MS)])
  const { heads } = await (await node.load(hosting)).find(vault.opened!.version.access.recoveryKey, search)
  for (const { host, state, version: merged } of (await home.copies(address, signal)).hosts) {
    const kept = heads.find((one) => one.host === host && one.cell === address.cell)
    if (state !== 'refused' || kept === undefined || kept.version === merged) continue
    const { version: head, keyring } = vault.opened!
    const get = hostBlocks(node, [host], signal)
    const newer = await readVersion(get, kept.version, head.id).catch(() => undefined)
    if (newer === undefined || !continuesAccess(newer, head)) continue
    // An owner that came later is not in that list, but has its identities.
    const earlier = await openAsNode(get, newer.access, node.privateKey).catch(() => ({
      ...keyring,
      shared: undefined,
    }))
    const reader = readerOf(
      () => get,
      () => earlier,
    )
    // A host that has lost a directory stays refused, and must not hold up the others.
    const theirs = await pathsOf(reader, newer, signal).catch(() => undefined)
    if (theirs === undefined) continue
    const ours = await pathsOf(vault, head, signal)
    dropLinks(theirs, keyring)
    const changes = await lostChanges(vault, { host, newer, ours, theirs }, signal)
    if (changes.length > 0) {
      // A removed writer can still sign versions under the older list, so a person must judge its files.
      if ((roleOf(head.access, newer.writer) ?? 'reader') === 'reader') continue
      const draft = async (blocks: Blocks) => ({
        access: head.access,
        tree: await new Tree(blocks, keyring).change(
          head.tree,
          keyring.shared === undefined ? changes : await withKeys(changes, get, earlier),
        ),
      })
      if ((await vault.amend(head, draft, signal)) === undefined) return false
    }
    await home.confirmMerge(address, host, newer.cid, signal)
  }
  return true
}

/** If links were turned off on one side, they must leave the other, or every device would skip them for good. */
function dropLinks(paths: Paths<RemoteEntry>, { syncsLinks }: Keyring): TreeChange[] {
  const links = syncsLinks ? [] : Array.from(paths.entries().filter(([, entry]) => isLink(entry)))
  for (const [path] of links) paths.set(path, undefined)
  return links.map(([path]) => ({ path, entry: undefined }))
}

/** Does nothing unless a host has a version that the cell lacks, and this node is an owner in the later access list too. */
export async function catchUpWithHosts(device: Device, address: FolderAddress, signal: AbortSignal): Promise<void> {
  const { privateKey, membership } = device.node
  const isOwner = ({ access }: Version): boolean => roleOf(access, membership.self.peerId) === 'owner'
  // The device's own vault refuses the head if the device has seen the later access lists.
  const vault = new Vault(device, address)
  for (;;) {
    const { version: head, keyring: own } = await vault.open(signal)
    if (!isOwner(head)) return
    const { isBehindHost, restoredAt } = vault.answered!
    const awaitsMerges = restoredAt !== undefined
    const ahead = await aheadOf(device, address, head, signal)
    if (ahead === undefined && isBehindHost && awaitsMerges && !(await mergeOvertaken(device, vault, signal))) continue
    if (ahead === undefined || !isOwner(ahead.newer)) return
    const { host, get, newer } = ahead
    const keyring = await openAsNode(get, newer.access, privateKey)
    const reader = readerOf(
      () => get,
      () => keyring,
    )
    const [ours, theirs] = [await pathsOf(vault, head, signal), await pathsOf(reader, newer, signal)]
    const changes = [...dropLinks(ours, keyring), ...(await lostChanges(vault, { host, newer, ours, theirs }, signal))]
    // A guest whose invitation only the host has lacks all identities of the head.
    const hasNewGuest = keyring.identities.length - (keyring.shared ?? Infinity) >= own.identities.length
    const draft = async (blocks: Blocks) => {
      const tree = hasNewGuest ? await new Tree(blocks, own).reseal(head.tree, keyring) : head.tree
      const keyed = hasNewGuest ? await withKeys(changes, blocks.get, own) : changes
      return {
        access: await writeAccess(blocks.put, privateKey, newer.access, newer.access.members, keyring),
        tree: await new Tree(blocks, keyring).change(tree, keyed),
      }
    }
    if ((await vault.amend(head, draft, signal)) === undefined) continue
    if (awaitsMerges) await device.home.confirmMerge(address, host, newer.cid, signal)
    return
  }
}
