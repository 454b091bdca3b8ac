/** Chooses the path of an upload, so that it replaces nothing. */
import type { Entry } from '../../../../../files/folders/format/listing.ts'

const MAX_NAME_BYTES = 255

type List = (directory: string) => Promise<[name: string, entry: Entry][]>

/** Some disks take names that differ only in case or in Unicode's form for the same name. */
const folded = (name: string): string => name.normalize('NFC').toLowerCase()

/** Returns a name that any device can store, such as `photo (2).jpg`. The first attempt has no number. */
export function numberedName(given: string, attempt: number): string {
  const safe = given.toWellFormed().replaceAll(/[\p{Cc}\\/:*?"<>|]|[. ]$|^\.(?=kairos)/giu, '_') || '_'
  const extension = /(?<=.)\.[^.]{1,16}$/u.exec(safe)?.[0] ?? ''
  const ending = (attempt === 1 ? '' : ` (${attempt})`) + extension
  const stem = Array.from(safe.slice(0, safe.length - extension.length)).slice(0, MAX_NAME_BYTES)
  while (Buffer.byteLength(stem.join('') + ending) > MAX_NAME_BYTES) stem.pop()
  return stem.join('') + ending
}

/** Follows a path as far as it leads through directories. */
export async function descend(list: List, root: string, path: string) {
  const [names, rest] = [[] as string[], path === '' ? [] : path.split('/')]
  let entries = await list(root)
  for (; rest.length > 0; names.push(rest.shift()!)) {
    const entry = entries.find(([name]) => name === rest[0])?.[1]
    if (entry?.kind !== 'directory') break
    entries = await list(entry.cid)
  }
  return { names, rest, entries }
}

/**
 * Returns the first name that is free, or that has this very content already, as after a commit whose answer was lost.
 * A directory that has been deleted is made again. If another entry has taken its name, the file lands beside that.
 */
export async function placeFor(
  list: List,
  root: string,
  upload: { directory: string; name: string; hash: string },
): Promise<{ path: string; isThere: boolean }> {
  const { names, rest, entries } = await descend(list, root, upload.directory)
  const taken = new Map(entries.map((named) => [folded(named[0]), named]))
  if (rest.length > 0 && !taken.has(folded(rest[0]!)))
    return { path: [...names, ...rest, numberedName(upload.name, 1)].join('/'), isThere: false }
  for (let attempt = 1; ; attempt++) {
    const wanted = numberedName(upload.name, attempt)
    const [name = wanted, entry] = taken.get(folded(wanted)) ?? []
    const isThere = entry?.kind === 'file' && !entry.isLink && entry.hash === upload.hash
    if (isThere || entry === undefined) return { path: [...names, name].join('/'), isThere }
  }
}
