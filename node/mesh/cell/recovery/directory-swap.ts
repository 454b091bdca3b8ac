import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { syncDirectory } from '../../../base/storage/files.ts'
import { storageError } from '../../../base/storage/storage-error.ts'
import { rename } from '../../../base/system/files.ts'

/** Where the stores that are to replace those of `directory` are written. */
export function draftOf(directory: string): string {
  return `${directory}.new`
}

/** Replaces the directory with its draft. The first rename is the commit. @returns as {@link finishSwap} */
export async function commitSwap(directory: string): Promise<string | undefined> {
  await syncDirectory(draftOf(directory))
  await move(draftOf(directory), readyOf(directory))
  return finishSwap(directory)
}

/**
 * Completes a swap that was committed, also one that a crash interrupted. Call it before the stores are opened.
 *
 * @returns where the replaced directory is kept; undefined if none was replaced
 */
export async function finishSwap(directory: string): Promise<string | undefined> {
  if (!existsSync(readyOf(directory))) return undefined
  const kept = await setAside(directory)
  await move(readyOf(directory), directory)
  return kept
}

/** @returns the new name of the directory; undefined if it does not exist */
export async function setAside(directory: string): Promise<string | undefined> {
  if (!existsSync(directory)) return undefined
  let count = 1
  while (existsSync(`${directory}.old-${count}`)) count += 1
  await move(directory, `${directory}.old-${count}`)
  return `${directory}.old-${count}`
}

function readyOf(directory: string): string {
  return `${directory}.ready`
}

async function move(from: string, to: string): Promise<void> {
  try {
    await rename(from, to)
    await syncDirectory(dirname(to))
  } catch (error) {
    throw storageError(error, from)
  }
}
