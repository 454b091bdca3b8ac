import { linkSync, mkdirSync, renameSync, statSync, symlinkSync, unlinkSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { dirname, join, resolve, sep } from 'node:path'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { clearLeftovers, isTemporaryName } from '../../base/cli/leftovers.ts'
import { createTemporary, createWhole, findRealPath, refuseExisting } from '../../base/cli/output.ts'
import { decodeName, encodeName } from './file-names.ts'
import { LocalTree, parentOf } from './local-tree.ts'
import { restoreAttributes, type Restored } from './restore-attributes.ts'
import { identityOf, PLACED_STEP_BYTES } from './tar/placed.ts'
import { readTar } from './tar/read.ts'
import type { TarEntry } from './tar/write.ts'
import { shareEventLoop } from './turns.ts'
import { writeSparse } from './write-file.ts'

/** A function gets the parameters with which the node of this machine may place large files itself. */
export type Archive =
  | AsyncIterable<Uint8Array>
  | ((offer: { into: string; intoId: string }) => AsyncIterable<Uint8Array>)

export interface ExtractOptions {
  /** As for `writeSparse`. */
  mayBlock?: boolean | 'always'
  /** An entry without a stored mode may have been private, so only its owner gets access. */
  isPrivate?: boolean
  /** What to do about a target that exists. */
  hint?: string
  onEntry?(below: string, entry: Omit<TarEntry, 'path' | 'content'>): void
  /** Counts the bytes that the node writes itself. */
  onPlaced?(bytes: number): void
  /** Called when all files are written, before anybody else can see them. */
  onUnpacked?(tree: LocalTree): Promise<void>
}

/**
 * Unpacks an archive whose entries all lie under its first one, which becomes `target`. A directory may also fill one that
 * is empty, such as a mount point.
 *
 * @throws {CodedError} E_EXISTS; E_TAR for an entry that lies elsewhere
 */
export async function extractTar(archive: Archive, target: string, options: ExtractOptions = {}): Promise<void> {
  const directories: Restored[] = []
  if (!(await isEmptyDirectory(target))) {
    await refuseExisting(target, options.hint)
    await createWhole(target, (place) => unpack(archive, place, directories, options))
  } else {
    const temporary = createTemporary(target)
    try {
      const place = join(temporary.path, 'content')
      await unpack(archive, place, directories, options, () => refuseExisting(target, `name a file in it with -o`))
      if (!(await isEmptyDirectory(target))) await refuseExisting(target, options.hint)
      using from = new LocalTree(place)
      using to = new LocalTree(target)
      for (const name of await readdir(place, 'buffer')) renameSync(from.at(decodeName(name)), to.at(decodeName(name)))
    } finally {
      await temporary.remove()
    }
  }
  // A read-only directory can be neither filled, moved nor cleaned up, so directories come last.
  using tree = new LocalTree(directories.length === 0 ? target : (findRealPath(target) ?? target))
  await restoreAttributes(tree, directories)
}

/** A new file system has a directory `lost+found`. What a killed command has left is removed. */
async function isEmptyDirectory(path: string): Promise<boolean> {
  const names = await readdir(path).catch(() => undefined)
  if (names?.every((name) => name === 'lost+found' || isTemporaryName(name)) !== true) return false
  await clearLeftovers(path)
  return true
}

/** @throws {CodedError} E_PATH_UNSAFE */
export function checkSeparator(path: string): void {
  if (sep === '\\' && path.includes(sep))
    throw new CodedError('E_PATH_UNSAFE', `${path} contains a backslash, which this system does not allow in names`)
}

async function unpack(
  archive: Archive,
  place: string,
  directories: Restored[],
  { mayBlock = false, isPrivate, onEntry, onPlaced, onUnpacked }: ExtractOptions,
  onFile?: () => Promise<void>,
): Promise<void> {
  using tree = new LocalTree(place)
  const allowed = isPrivate ? 0o700 : 0o777
  const yieldTurn = shareEventLoop()
  let root: string | undefined
  const made = new Set<string>()
  const [links, others]: [Restored[], Restored[]] = [[], []]
  const into = resolve(dirname(place))
  const isOffered = typeof archive === 'function'
  const chunks = isOffered ? archive({ into, intoId: identityOf(statSync(dirname(place), { bigint: true })) }) : archive
  let placedCount = 0
  for await (const { path, content, placedBytes, ...entry } of readTar(chunks, false, Infinity)) {
    await yieldTurn()
    root ??= path
    if (path !== root && !path.startsWith(`${root}/`))
      throw new CodedError('E_TAR', `the entry ${path} is not under ${root}`)
    const below = path.slice(root.length + 1)
    checkSeparator(below)
    if (below === '' && entry.type !== 'directory') await onFile?.()
    // A link below another link would be made wherever that one leads.
    if (below !== '' && !made.has(parentOf(below)))
      throw new CodedError(
        'E_TAR',
        `the entry ${path} comes before its directory in the archive, or that directory is missing`,
      )
    // readTar gives no path with `..`, and all that is under `place` was made here; links come last, so none is followed.
    if (entry.link !== undefined) links.push([below, entry])
    else if (entry.type === 'directory') {
      // A private directory is private from the start.
      mkdirSync(tree.at(below), { mode: ((entry.mode ?? allowed) & 0o777) | 0o700 })
      made.add(below)
    } else if (isOffered && placedBytes !== undefined) {
      for await (const steps of content!) onPlaced?.(steps.length * PLACED_STEP_BYTES)
      // A rename would replace an earlier entry of the same name.
      linkSync(join(into, String(placedCount)), tree.at(below))
      unlinkSync(join(into, String(placedCount++)))
      entry.size = placedBytes
    } else await writeSparse(tree.at(below), { size: entry.size, content }, allowed & 0o666, mayBlock)
    if ((entry.mode ?? entry.mtime) !== undefined)
      (entry.type === 'directory' ? directories : others).push([below, entry])
    onEntry?.(below, entry)
  }
  if (root === undefined) throw new CodedError('E_TAR', 'the archive is empty')
  for (const [below, { link }] of links) symlinkSync(encodeName(link!), tree.at(below))
  await restoreAttributes(tree, others)
  await onUnpacked?.(tree)
}
