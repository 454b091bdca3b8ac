import type { Cause } from './causes.ts'
import type { StoredDirectory, StoredFile } from './ports.ts'

export interface Privacy {
  /** Only the owner may use the entry. */
  isPrivate?: true
}

export interface Linkage {
  /** The file is a symbolic link, and its content is the link's target. */
  isLink?: true
}

export interface LocalDirectory extends Privacy {
  kind: 'directory'
}

export interface LocalFile extends Privacy, Linkage {
  kind: 'file'
  hash: string
  size: number
  executable: boolean
  /** The size, inode and times at which the hash was true. It is empty if the file must be hashed again. */
  stamp: string
}

/** An entry that cannot be synced. Neither it nor anything below it counts as deleted. */
export interface Blocked {
  kind: 'blocked'
  reason: string
  cause?: Cause | undefined
  /** It is a mount point, a link or the like. When it goes, the absence of what it has replaced is no deletion. */
  isForeign?: true
}

const DIRECTORY: LocalDirectory = { kind: 'directory' }
const PRIVATE_DIRECTORY: LocalDirectory = { kind: 'directory', isPrivate: true }
export const directoryOf = ({ isPrivate }: Privacy): LocalDirectory => (isPrivate ? PRIVATE_DIRECTORY : DIRECTORY)

export type BaseEntry = LocalFile | LocalDirectory
/** Litter is ignored too, but it does not keep its directory from being removed. */
export type LocalEntry = BaseEntry | Blocked | { kind: 'ignored'; isLitter?: true }
export type RemoteEntry = StoredFile | StoredDirectory | Blocked
export type AnyEntry = LocalEntry | RemoteEntry | undefined

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')))
export const nameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1)
export const childOf = (parent: string, name: string): string => (parent === '' ? name : `${parent}/${name}`)

/** Yields the path and the directories above it, without the top one. */
export function* upFrom(path: string): Generator<string> {
  for (; path !== ''; path = parentOf(path)) yield path
}

export const isLink = (entry: AnyEntry): boolean => entry?.kind === 'file' && entry.isLink === true

/** Compares content and the executable bit, and tells a link from a file. Times never count. */
export function same(a: AnyEntry, b: AnyEntry): boolean {
  if (a?.kind === 'file' && b?.kind === 'file')
    return a.hash === b.hash && a.executable === b.executable && a.isLink === b.isLink
  return a?.kind === b?.kind
}

const EMPTY: ReadonlyMap<string, never> = new Map<string, never>()

/** Holds entries by path. The top directory has the empty path and no entry. */
export class Tree<Entry extends NonNullable<AnyEntry>> {
  readonly #directories = new Map<string, Map<string, Entry>>()
  readonly #onChange: ((path: string, entry: Entry | undefined, old: Entry | undefined) => void) | undefined
  size = 0
  files = 0
  bytes = 0

  constructor(onChange?: (path: string, entry: Entry | undefined, old: Entry | undefined) => void) {
    this.#onChange = onChange
  }

  get(path: string): Entry | undefined {
    return this.#directories.get(parentOf(path))?.get(nameOf(path))
  }

  children(path: string): ReadonlyMap<string, Entry> {
    return this.#directories.get(path) ?? EMPTY
  }

  /** Anything but a directory also removes what was below the path. */
  set(path: string, entry: Entry | undefined): void {
    if (entry?.kind !== 'directory') {
      for (const name of this.children(path).keys()) this.set(childOf(path, name), undefined)
    }
    const old = this.get(path)
    if (old === entry) return
    const parent = parentOf(path)
    const siblings = this.#directories.get(parent) ?? new Map<string, Entry>()
    if (entry === undefined) siblings.delete(nameOf(path))
    else siblings.set(nameOf(path), entry)
    if (siblings.size === 0) this.#directories.delete(parent)
    else this.#directories.set(parent, siblings)
    this.#count(old, -1)
    this.#count(entry, 1)
    this.#onChange?.(path, entry, old)
  }

  *entries(): Generator<[string, Entry]> {
    for (const [parent, children] of this.#directories) {
      for (const [name, entry] of children) yield [childOf(parent, name), entry]
    }
  }

  /** Yields the file at a path, or the files below it. */
  *filesAt(path: string): Generator<[string, Extract<Entry, { kind: 'file' }>]> {
    const entry = this.get(path)
    if (entry?.kind === 'file') yield [path, entry as Extract<Entry, { kind: 'file' }>]
    for (const name of this.children(path).keys()) yield* this.filesAt(childOf(path, name))
  }

  clear(): void {
    for (const [path] of this.entries()) this.set(path, undefined)
  }

  #count(entry: AnyEntry, sign: number): void {
    if (entry !== undefined) this.size += sign
    if (entry?.kind !== 'file') return
    this.files += sign
    this.bytes += sign * entry.size
  }
}
