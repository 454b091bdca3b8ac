import { mkdir, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { CodedError } from '../../protocols/shared/errors.ts'
import { writeNew } from '../cli/output.ts'
import { readTar } from './tar/read.ts'

/**
 * Unpacks an archive whose entries all lie under its first one; that one becomes `place`.
 *
 * @throws {CodedError} E_TAR for an entry that lies elsewhere
 */
export async function extractTar(archive: AsyncIterable<Uint8Array>, place: string): Promise<void> {
  let root: string | undefined
  const links: [target: string, link: string][] = []
  for await (const { path, type, content, link } of readTar(archive)) {
    root ??= path
    if (path !== root && !path.startsWith(`${root}/`))
      throw new CodedError('E_TAR', `the entry ${path} is not under ${root}`)
    // readTar gives no path with `..`, and all that is under `place` was made here; links come last, so none is followed.
    const target = join(place, path.slice(root.length))
    if (type === 'directory') await mkdir(target)
    else if (link !== undefined) links.push([target, link])
    else await writeNew(target, content ?? [])
  }
  for (const [target, link] of links) await symlink(link, target)
  if (root === undefined) throw new CodedError('E_TAR', 'the archive is empty')
}
