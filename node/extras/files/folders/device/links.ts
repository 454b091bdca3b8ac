/** Makes, lists and revokes the links to files. */
import { createHash } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { demand } from '../../../../base/http/rights.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import { namesOf } from '../../../../mesh/cell/index.ts'
import { linkIdOf, openLabel, roleOf, sealLabel, Tree, writeLink, type Entry, type FileEntry } from '../format/index.ts'
import type { FolderAnswers } from '../home/schemas.ts'
import { realDisk } from '../sync/disk.ts'
import { MAX_ENTRIES } from '../sync/names.ts'
import { noPut, putUnder } from './blocks.ts'
import type { Folders, FoundFolder } from './folders.ts'
import { addFolderLink, listFolderLinks, revokeFolderLink, type LinkRow } from './link-routes.ts'
import { pathInFolder } from './paths.ts'
import { requireOwner } from './sharing.ts'
import type { Device, Vault } from './vault.ts'

/** How long a new link waits for the sync of a file that has just been saved. */
const SYNC_MS = 20_000

function rowOf({ node }: Device, vault: Vault, link: FolderAnswers['links'][number]): LinkRow {
  return {
    link: linkIdOf(link.cid),
    cid: link.cid,
    ...openLabel(vault.opened!.keyring, link.label),
    maker: link.by,
    makerName: namesOf(node)(link.by),
    created: new Date(link.created).toISOString(),
    expires: new Date(link.expires).toISOString(),
  }
}

async function rowsOf(device: Device, vault: Vault, signal: AbortSignal): Promise<LinkRow[]> {
  await vault.open(signal)
  const links = await device.home.listLinks(vault.address, signal)
  return links.toSorted((a, b) => b.created - a.created).map((link) => rowOf(device, vault, link))
}

/** A Mac may store an accent apart from its letter, and a keyboard types the two as one character. */
function spelledAs(wanted: string, names: readonly string[]): string {
  return names.includes(wanted) ? wanted : (names.find((name) => name.normalize() === wanted.normalize()) ?? wanted)
}

interface Head {
  top: Entry
  list(entry: Entry | undefined): Promise<Map<string, Entry>>
}

async function openHead(vault: Vault, signal: AbortSignal): Promise<Head> {
  const { version, keyring } = await vault.open(signal)
  const tree = new Tree({ get: vault.get(signal), put: noPut }, keyring)
  const listings = new Map<string, Map<string, Entry>>()
  async function list(entry: Entry | undefined): Promise<Map<string, Entry>> {
    if (entry?.kind !== 'directory') return new Map()
    if (!listings.has(entry.cid)) listings.set(entry.cid, new Map(await tree.list(entry.cid)))
    return listings.get(entry.cid)!
  }
  return { top: { kind: 'directory', cid: version.tree, files: 0 }, list }
}

async function storedAt({ top, list }: Head, names: readonly string[]): Promise<Entry | undefined> {
  let entry: Entry | undefined = top
  for (const name of names) {
    const listing = await list(entry)
    entry = listing.get(spelledAs(name, [...listing.keys()]))
  }
  return entry
}

/** A label has only the end of a very long path. */
async function hasPathEnding({ top, list }: Head, end: string): Promise<boolean> {
  const found: [path: string, entry: Entry][] = [['', top]]
  for (const [path, entry] of found) {
    if (entry.kind === 'file' && path.normalize().endsWith(end.normalize())) return true
    // A writer can link one directory many times.
    if (found.length > MAX_ENTRIES) break
    for (const [name, child] of await list(entry)) found.push([`${path}/${name}`, child])
  }
  return false
}

/** Ends the links whose files are gone. The home cell cannot read names, so the devices that may write do this. */
export async function endLinksWithoutFiles(device: Device, vault: Vault, signal: AbortSignal): Promise<void> {
  // The head is read last, so that it is not older than any of these links.
  const links = await device.home.listLinks(vault.address, signal)
  const head = await openHead(vault, signal)
  if (roleOf(vault.opened!.version.access, device.node.membership.self.peerId) === 'reader') return
  for (const { cid, label } of links) {
    const { path } = openLabel(vault.opened!.keyring, label)
    if (path === null || (await storedAt(head, path.split('/')))?.kind === 'file') continue
    if (!path.startsWith('…') || !(await hasPathEnding(head, path.slice(1))))
      await device.home.unlink(vault.address, cid, signal)
  }
}

async function spelledOnDisk(directory: string, typed: readonly string[]): Promise<string[]> {
  const names: string[] = []
  for (const name of typed) names.push(spelledAs(name, await readdir(join(directory, ...names)).catch(() => [])))
  return names
}

/** Tells whether this device has a file at a path that is not the stored one. */
async function differs(path: string, stored: Entry | undefined): Promise<boolean> {
  const own = await realDisk.stat(path).catch(() => undefined)
  if (own?.kind !== 'file') return false
  if (stored?.kind !== 'file' || stored.size !== own.size) return true
  if (Math.round(own.mtimeMs) === stored.mtimeMs) return false
  const hash = createHash('sha256')
  for await (const chunk of realDisk.read(path, own.size)) hash.update(chunk)
  return hash.digest('hex') !== stored.hash
}

/** A person means the file that they see, so an earlier version is never linked in its place. */
async function fileMeant(folders: Folders, { name, id, vault }: FoundFolder, given: string, signal: AbortSignal) {
  const joined = folders.local(id)
  const directory = joined?.record.directory
  const typed = (await pathInFolder(directory, given)).split('/').filter((one) => one !== '' && one !== '.')
  const isOnDisk = directory !== undefined && !typed.includes('..')
  const names = isOnDisk ? await spelledOnDisk(directory, typed) : typed
  const path = names.join('/')
  const isUnsynced = async (stored: Entry | undefined) => isOnDisk && differs(join(directory, path), stored)
  let entry = await storedAt(await openHead(vault, signal), names)
  if (await isUnsynced(entry)) {
    await joined!.scanned(anySignal([signal, AbortSignal.timeout(SYNC_MS)]))
    entry = await storedAt(await openHead(vault, signal), names)
    if (await isUnsynced(entry))
      throw new CodedError('E_FOLDER_UNSYNCED', `the version of "${path}" on this device has not been synced yet`, {
        hint: `${kairos(`folder status ${name} --wait`, '"')} waits for the sync, and names skipped files; .kairosignore may also exclude it`,
      })
  }
  if (entry?.kind === 'file' && entry.isLink)
    throw new CodedError('E_INVALID_INPUT', `"${given}" is a symbolic link`, {
      hint: 'give the path of the file itself',
    })
  if (entry?.kind === 'file') return { path, fileName: names.at(-1)!, file: entry satisfies FileEntry }
  if (entry === undefined)
    throw new CodedError('E_FOLDER_UNKNOWN', `the folder ${name} has no file "${given}"`, {
      hint: 'give a path relative to the folder',
    })
  throw new CodedError('E_INVALID_INPUT', `"${given}" is a directory, but a link can share only one file`, {
    hint: 'pack the directory into an archive, or share the folder',
  })
}

export function linkHandlers(folders: Folders): Handler[] {
  const { device } = folders
  const { node, home } = device
  return [
    serve(listFolderLinks, async ({ params, caller, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      demand(caller, 'folder.read', name)
      return { name, id, links: await rowsOf(device, vault, signal) }
    }),
    serve(addFolderLink, async ({ params, signal }) => {
      const found = await folders.find(params.name, signal)
      const { name, id, vault } = found
      requireOwner(node, (await vault.open(signal)).version.access, 'make a link to a file of a folder')
      const { path, fileName, file } = await fileMeant(folders, found, params.path, signal)
      const { keyring } = vault.opened!
      const lease = node.content.local.hold()
      try {
        const blocks = { get: vault.get(signal), put: putUnder(node, lease, vault.address.cell) }
        const { root, cid, key } = await writeLink(blocks, keyring, fileName, file)
        const label = sealLabel(keyring, path, file.size)
        const wanted = { root, label, lifetimeMs: Math.round(params.expiresInSeconds * 1000) }
        const { origin, ...times } = await home.link(vault.address, wanted, signal)
        const row = rowOf(device, vault, { cid, label, by: node.membership.self.peerId, ...times })
        return { name, id, ...row, url: `${origin}/s/${cid}#${key}` }
      } finally {
        lease.release()
      }
    }),
    serve(revokeFolderLink, async ({ params, signal }) => {
      const { name, id, vault } = await folders.find(params.name, signal)
      const row = (await rowsOf(device, vault, signal)).find(({ link, cid }) => [link, cid].includes(params.link))
      if (row === undefined)
        throw new CodedError('E_FOLDER_UNKNOWN', `the folder ${name} has no such link, or it has ended already`, {
          hint: `${kairos(`folder links ${name}`, '"')} lists the active links`,
        })
      requireOwner(node, vault.opened!.version.access, 'revoke a link')
      await home.unlink(vault.address, row.cid, signal)
      return { name, id, ...row }
    }),
  ]
}
