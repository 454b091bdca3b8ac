import { fail } from './errno.ts'
import type { Files, Inode } from './inodes.ts'

const MAX_SYMLINKS = 32
const MAX_NAME_BYTES = 255

/** Where a path leads. `name` is `.` if the path ends in `.` or `..`, and `inode` is undefined if nothing is there. */
export interface Place {
  directory: Inode
  name: string
  inode: Inode | undefined
  hasSlash: boolean
}

function namesOf(path: string): string[] {
  if (path === '') fail('NOENT')
  if (path.startsWith('/')) fail('PERM')
  if (path.includes('\0')) fail('INVAL')
  const names = path.split('/').filter((name) => name !== '')
  return names.some((name) => Buffer.byteLength(name) > MAX_NAME_BYTES) ? fail('NAMETOOLONG') : names.reverse()
}

/** Follows a relative path. Neither `..` nor a symbolic link can lead above `start`. */
export function resolve(files: Files, start: Inode, path: string, followsLast: boolean): Place {
  const trail = [start]
  const names = namesOf(path)
  let hasSlash = path.endsWith('/')
  for (let symlinks = 0; names.length > 0;) {
    const [directory, name] = [trail.at(-1)!, names.pop()!]
    const entries = files.entries(directory)
    if (name === '..' && trail.pop() === start && trail.length === 0) fail('PERM')
    if (name === '.' || name === '..') continue
    const inode = entries.get(name)
    const isLast = names.length === 0
    if (inode?.type === 'symlink' && (!isLast || followsLast)) {
      if (++symlinks > MAX_SYMLINKS) fail('LOOP')
      hasSlash ||= isLast && inode.target!.endsWith('/')
      names.push(...namesOf(inode.target!))
    } else if (isLast) return { directory, name, inode, hasSlash }
    else trail.push(inode ?? fail('NOENT'))
  }
  return { directory: trail.at(-1)!, name: '.', inode: trail.at(-1), hasSlash }
}

/** Returns what is at a place, which must exist. */
export function existing({ inode, hasSlash }: Place): Inode {
  if (inode === undefined) fail('NOENT')
  return hasSlash && inode.type !== 'directory' ? fail('NOTDIR') : inode
}
