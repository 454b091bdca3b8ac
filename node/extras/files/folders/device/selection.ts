/** Checks the paths that a person wants a device to hold. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { OWN_DIRECTORY } from '../sync/names.ts'
import type { StoredEntry } from '../sync/ports.ts'
import { pathInFolder } from './paths.ts'
import type { Vault } from './vault.ts'

interface Selected {
  directory: string
  vault: Vault
}

/** It compares names itself, because a disk that ignores case would also find a path that the selection does not match. */
async function isOnDisk(directory: string, names: readonly string[]): Promise<boolean> {
  let place = directory
  for (const wanted of names.map((name) => name.normalize('NFC'))) {
    const found = (await readdir(place).catch(() => [])).find((name) => name.normalize('NFC') === wanted)
    if (found === undefined || found === OWN_DIRECTORY) return false
    place = join(place, found)
  }
  return true
}

async function isStored(vault: Vault, names: readonly string[], signal: AbortSignal): Promise<boolean> {
  let entry: StoredEntry | undefined = { kind: 'directory', ref: (await vault.open(signal)).version.tree }
  for (const wanted of names.map((name) => name.normalize('NFC'))) {
    const listing: [string, StoredEntry][] = entry?.kind === 'directory' ? await vault.list(entry.ref, signal) : []
    entry = listing.find(([name]) => name.normalize('NFC') === wanted)?.[1]
  }
  return entry !== undefined
}

/**
 * Refuses a path that neither the folder nor the directory has, because a typing mistake would empty the directory.
 *
 * @returns the paths relative to the folder, or none if they cover everything
 */
export async function selectionOf(
  { directory, vault }: Selected,
  given: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const paths = new Set<string>()
  for (const one of given) {
    const names = (await pathInFolder(directory, one)).split('/').filter((name) => name !== '' && name !== '.')
    if (!(await isOnDisk(directory, names)) && !(await isStored(vault, names, signal)))
      throw new CodedError('E_FOLDER_UNKNOWN', `the folder has no "${one}"`, {
        hint: 'give a path relative to the folder, and mind upper and lower case; if another device has yet to send it, make the directory here first',
      })
    paths.add(names.join('/'))
  }
  return paths.has('') ? [] : [...paths].sort()
}
