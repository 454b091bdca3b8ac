import { lstatSync, readdirSync, readlinkSync, realpathSync, statSync, type Stats } from 'node:fs'
import { dirname, resolve, sep } from 'node:path'
import { codeOf, orUndefined, plainReasonOf } from '../../../protocols/shared/errors.ts'
import type { Ignores } from '../../base/storage/ignore.ts'
import { stampOf } from '../../base/storage/stamps.ts'
import { decodeName } from './file-names.ts'
import { formatSeconds } from './file-times.ts'
import { parentOf, type LocalTree } from './local-tree.ts'
import type { Omissions } from './omissions.ts'
import type { TreeEntry } from './schemas.ts'
import { checkDepth } from './tree-depth.ts'
import { shareEventLoop } from './turns.ts'
import type { FileAttributes } from './types.ts'

/** The event loop and the progress get a chance after this many entries. */
const TURN_ENTRIES = 64

export interface ScanOptions {
  /** Includes names below the root that begin with a dot. As in Kubo, this is off by default. */
  hidden: boolean
  /** Takes the targets of symbolic links instead of the links. */
  dereference: boolean
  ignores?: Ignores | undefined
  /** Gives each entry its mode and its time. */
  hasAttributes?: boolean | undefined
  /** Takes a path although it is hidden or ignored. */
  isWanted?(below: string): boolean
  /** Returns false for a directory whose entries are of no interest. */
  descends?(below: string): boolean
  onProgress?: ((entries: number) => void) | undefined
  signal?: AbortSignal | undefined
}

/** An entry of a local tree. */
export interface Found extends TreeEntry {
  /** It stays the same while the entry does. That of a directory says nothing about what lies in it. */
  stamp: string
  permissions: number
}

export const isGone = (error: unknown): boolean => /^(ENOENT|ENOTDIR|ESTALE)$/.test(codeOf(error))

/**
 * Lists a local tree without reading a file, a directory before what it holds, and sorted by name. The root is followed if it
 * is a link. What cannot be listed goes to `omitted`. It blocks for short calls, and shares the event loop between them.
 *
 * @throws {CodedError} E_DAG_TOO_LARGE; and the system's error for the root
 */
export async function scanTree(tree: LocalTree, options: ScanOptions, omitted: Omissions): Promise<Map<string, Found>> {
  const { hidden, dereference, ignores } = options
  const entries = new Map<string, Found>()
  const yieldTurn = shareEventLoop()
  // A stack replaces recursion, because a tree may be deep. A link may lead back to a directory on it.
  const open: { prefix: string; id: string; names: string[] }[] = []
  function enter(below: string, stats: Stats): void {
    checkDepth(open.length, tree.shown(below))
    const id = stats.isDirectory() ? `${stats.dev}:${stats.ino}` : undefined
    const isLoop = id !== undefined && open.some((above) => above.id === id)
    if (isLoop || !(id !== undefined || stats.isFile() || stats.isSymbolicLink() || below === '')) {
      const kind = isLoop ? 'link back to a directory that it lies in' : kindOf(stats)
      return void omitted.special.getOrInsert(kind, []).push(tree.shown(below))
    }
    const found = describe(tree, below, stats, options)
    if (id !== undefined && options.descends?.(below) !== false)
      open.push({ prefix: below === '' ? '' : `${below}/`, id, names: namesIn(tree.at(below)) })
    entries.set(below, found)
  }
  /** A link that leads nowhere stays a link. */
  function look(below: string): Stats {
    const stats = lstatSync(tree.at(below))
    return (dereference && stats.isSymbolicLink() && orUndefined(() => statSync(tree.at(below)))) || stats
  }
  enter('', statSync(tree.root))
  for (let top = open.at(-1), count = 0; top !== undefined; top = open.at(-1)) {
    const name = top.names.pop()
    if (name === undefined) {
      open.pop()
      continue
    }
    if (++count % TURN_ENTRIES === 0) {
      options.signal?.throwIfAborted()
      options.onProgress?.(count)
      await yieldTurn()
    }
    const below = top.prefix + name
    const stats = ignores && orUndefined(() => look(below))
    const isIgnored = ignores?.(below, stats?.isDirectory() === true) === true
    if ((isIgnored || (!hidden && name.startsWith('.'))) && options.isWanted?.(below) !== true) {
      omitted[isIgnored ? 'ignored' : 'hidden'].push(tree.shown(below))
      continue
    }
    try {
      enter(below, stats ?? look(below))
    } catch (error) {
      noteFailure(tree.shown(below), error, omitted)
    }
  }
  return entries
}

/** Files one failed call on a path, and throws any error that is not the system's. */
export function noteFailure(path: string, error: unknown, omitted: Omissions): void {
  if (!/^E[A-Z]+$/.test(codeOf(error))) throw error
  if (isGone(error)) omitted.vanished.push(path)
  else omitted.unreadable.push({ path, reason: plainReasonOf(error) })
}

/** @returns the last name first */
function namesIn(directory: string | Buffer): string[] {
  const names = readdirSync(directory)
  const isExact = !names.some((name) => name.includes('\uFFFD'))
  return (isExact ? names : readdirSync(directory, 'buffer').map(decodeName)).sort().toReversed()
}

function describe(tree: LocalTree, below: string, stats: Stats, { hasAttributes }: ScanOptions): Found {
  const permissions = stats.mode & 0o7777
  const isLink = stats.isSymbolicLink()
  const found: Found = { type: 'file', size: stats.size, stamp: '', permissions }
  // Only a second look gives the nanoseconds, which Kubo stores too.
  if (hasAttributes)
    Object.assign(found, attributesOf((isLink ? lstatSync : statSync)(tree.at(below), { bigint: true })!))
  if (!isLink && !stats.isDirectory()) return Object.assign(found, { stamp: stampOf(stats) })
  const link = isLink ? decodeName(readlinkSync(tree.at(below), 'buffer')) : undefined
  const stamp = `${found.mode ?? ''}:${found.mtime ?? ''}:${link ?? ''}`
  return { ...found, size: 0, stamp, ...(link === undefined ? { type: 'directory' } : { type: 'symlink', link }) }
}

export function attributesOf({ mode, mtimeNs }: { mode: bigint; mtimeNs: bigint }): FileAttributes {
  return { mode: Number(mode) & 0o7777, mtime: formatSeconds(0n, mtimeNs) }
}

export function kindOf(found: Stats): string {
  if (found.isSocket()) return 'socket'
  return found.isFIFO() ? 'named pipe' : 'device'
}

/** Tells whether a link leads out of all these directories, which are given by their real paths. */
export function leadsOut(tree: LocalTree, below: string, link: string, roots: readonly string[]): boolean {
  const real = (path: string): string | undefined => orUndefined(() => realpathSync.native(path))
  const parent = real(dirname(tree.shown(below))) ?? resolve(real(tree.root) ?? tree.root, parentOf(below))
  const target = real(tree.shown(below)) ?? resolve(parent, link)
  return !roots.some((root) => target === root || target.startsWith(root.endsWith(sep) ? root : root + sep))
}
