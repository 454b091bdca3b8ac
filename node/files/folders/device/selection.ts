/** Checks the paths that a person wants a device to hold. */
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { isOnTrial } from '../../../base/host/trial.ts'
import type { KnownFiles, StoredEntry } from '../sync/ports.ts'
import { pathInFolder } from './paths.ts'
import type { Vault } from './vault.ts'

interface Selected {
  directory: string
  vault: Vault
  known?: KnownFiles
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
  { directory, vault, known }: Selected,
  given: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const paths = new Set<string>()
  for (const one of given) {
    const names = (await pathInFolder(directory, one)).split('/').filter((name) => name !== '' && name !== '.')
    if (known?.get(names.join('/')) === undefined && !(await isStored(vault, names, signal)))
      throw new CodedError('E_FOLDER_UNKNOWN', `the folder has no "${one}"`, {
        hint: 'give a path relative to the folder, and mind upper and lower case',
      })
    paths.add(names.join('/'))
  }
  if (paths.size === 0 || paths.has('')) return []
  if (isOnTrial())
    throw new CodedError(
      'E_MEMBER_OUTDATED',
      'this release is on trial, and the one before it holds only whole folders',
      {
        hint: 'try again when `kairos update status` shows that the update is confirmed',
      },
    )
  return [...paths].sort()
}
