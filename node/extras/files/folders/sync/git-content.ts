/** Asks whether a repository holds the content that a file had, whichever command has replaced the file. */
import { createHash } from 'node:crypto'
import type { GitObjects } from './git-objects.ts'
import type { StoredFile, VersionReader } from './ports.ts'

export interface Repository {
  objects: GitObjects
  /** The commit to which HEAD has last moved. */
  head: string | undefined
  hashName: 'sha1' | 'sha256'
}

/**
 * @param path - the file's path in the repository
 * @param file - has an empty reference if its content cannot be read
 */
export async function holdsContent(
  { objects, head, hashName }: Repository,
  path: string,
  file: StoredFile,
  store: VersionReader,
  signal: AbortSignal,
): Promise<boolean> {
  // An object counts only once it has been read, because its file can be damaged under the same name.
  const read = (id: string | undefined) => (id === undefined ? undefined : objects.read(id).catch(() => undefined))
  const committed = await read(head && (await objects.findFile(head, path).catch(() => undefined)))
  if (committed !== undefined && digest('sha256', committed) === file.hash) return true
  if (file.ref === '') return false
  // Only the content gives the id of an object that is in a stash, on another branch or in no commit.
  objects.spend(file.size)
  const content = await readStored(store, file, signal)
  // Git may store a text file without its carriage returns.
  for (const text of new Set([content, content.replaceAll('\r\n', '\n')])) {
    const blob = Buffer.from(text, 'latin1')
    if ((await read(digest(hashName, `blob ${blob.length}\0`, blob)))?.equals(blob)) return true
  }
  return false
}

/** @returns one character for each byte */
async function readStored(store: VersionReader, file: StoredFile, signal: AbortSignal): Promise<string> {
  let content = ''
  for await (const chunk of store.read(file, signal)) {
    content += Buffer.from(chunk).toString('latin1')
    if (content.length > file.size) throw new Error('the stored file is longer than its listing says')
  }
  return content
}

function digest(name: string, ...parts: (string | Buffer)[]): string {
  return parts.reduce((hash, part) => hash.update(part), createHash(name)).digest('hex')
}
