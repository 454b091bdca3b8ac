import { readFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import type { Paths } from '../../base/config/paths.ts'
import { isMissing, storageError } from '../../base/storage/storage-error.ts'

/** The directories of a node's stores. @param paths - with those of the configuration applied */
export function placesOf({ data, memory }: Paths) {
  const beside = (name: string): string => resolve(data, '..', name)
  return { db: data, cell: beside('cell'), chain: beside('mesh/chain'), wal: beside('mesh/wal'), journal: memory }
}

export async function readOptional(file: string): Promise<Buffer | undefined> {
  try {
    return await readFile(file)
  } catch (error) {
    if (isMissing(error)) return undefined
    throw storageError(error, file)
  }
}
