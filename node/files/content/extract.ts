import { createWriteStream, mkdirSync, writeFileSync } from 'node:fs'
import { chmod, mkdir, symlink } from 'node:fs/promises'
import { sep } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { createWhole } from '../../base/cli/output.ts'
import { TimeSetter } from '../../base/system/times.ts'
import { encodeName } from './file-names.ts'
import { readTar } from './tar/read.ts'
import { shareEventLoop, SMALL_FILE_BYTES } from './turns.ts'
import type { FileAttributes } from './types.ts'

/** Content may come from anybody, so the setuid and setgid bits are not restored. */
const RESTORED_BITS = 0o1777

/** A path below the first entry of the archive; empty for that entry itself. */
type RelativePath = string

/**
 * Unpacks an archive whose entries all lie under its first one, which becomes `target`.
 *
 * @param options.mayBlock - a command may block for small files, which is several times faster
 * @param options.isPrivate - an entry without a stored mode may have been private, so only its owner gets access
 * @throws {CodedError} E_EXISTS; E_TAR for an entry that lies elsewhere
 */
export async function extractTar(
  archive: AsyncIterable<Uint8Array>,
  target: string,
  { mayBlock = false, isPrivate = false } = {},
): Promise<void> {
  const directories: [RelativePath, FileAttributes][] = []
  await createWhole(target, (place) => unpack(archive, place, directories, { mayBlock, isPrivate }))
  const times = new TimeSetter()
  for (const [below, { mtime }] of directories) await times.set(encodeName(target + below), mtime)
  await times.finish()
  // A read-only directory can be neither filled, moved nor cleaned up, so directories come last, the deepest first.
  for (const [below, { mode }] of directories.toReversed()) await restoreMode(encodeName(target + below), mode)
}

async function unpack(
  archive: AsyncIterable<Uint8Array>,
  place: string,
  directories: [RelativePath, FileAttributes][],
  { mayBlock, isPrivate }: { mayBlock: boolean; isPrivate: boolean },
): Promise<void> {
  const allowed = isPrivate ? 0o700 : 0o777
  const mode = allowed & 0o666
  const yieldTurn = shareEventLoop()
  let root: string | undefined
  const times = new TimeSetter()
  const made = new Set<RelativePath>()
  const links: [path: Buffer, link: string, attributes: FileAttributes][] = []
  for await (const { path, type, content = [], link, size, ...attributes } of readTar(archive)) {
    await yieldTurn()
    root ??= path
    if (path !== root && !path.startsWith(`${root}/`))
      throw new CodedError('E_TAR', `the entry ${path} is not under ${root}`)
    const below = path.slice(root.length)
    if (sep === '\\' && below.includes(sep))
      throw new CodedError('E_PATH_UNSAFE', `${path} contains a backslash, which this system does not allow in names`)
    // A link below another link would be made wherever that one leads.
    if (below !== '' && !made.has(below.slice(0, below.lastIndexOf('/'))))
      throw new CodedError(
        'E_TAR',
        `the entry ${path} comes before its directory in the archive, or that directory is missing`,
      )
    // readTar gives no path with `..`, and all that is under `place` was made here; links come last, so none is followed.
    const file = encodeName(place + below)
    if (link !== undefined) links.push([file, link, attributes])
    else if (type === 'directory') {
      // A private directory is private from the start.
      await (mayBlock ? mkdirSync : mkdir)(file, { mode: ((attributes.mode ?? allowed) & 0o777) | 0o700 })
      made.add(below)
      if (Object.keys(attributes).length > 0) directories.push([below, attributes])
    } else {
      if (mayBlock && size <= SMALL_FILE_BYTES) {
        const chunks: Uint8Array[] = []
        for await (const chunk of content) chunks.push(chunk)
        writeFileSync(file, chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks), { flag: 'wx', mode })
      } else await pipeline(content, createWriteStream(file, { flags: 'wx', mode }))
      await times.set(file, attributes.mtime)
      await restoreMode(file, attributes.mode)
    }
  }
  for (const [file, link, { mtime }] of links) {
    await symlink(encodeName(link), file)
    // A link has no mode of its own: chmod would change what it leads to.
    await times.set(file, mtime)
  }
  await times.finish()
  if (root === undefined) throw new CodedError('E_TAR', 'the archive is empty')
}

async function restoreMode(file: Buffer, mode: number | undefined): Promise<void> {
  if (mode !== undefined) await chmod(file, mode & RESTORED_BITS)
}
