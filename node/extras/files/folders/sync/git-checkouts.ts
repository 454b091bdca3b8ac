/** Finds the lost files that Git can bring back. */
import { join, resolve } from 'node:path'
import type { Disk } from './disk.ts'
import type { Folder } from './folder.ts'
import { holdsContent, type Repository } from './git-content.ts'
import { GitObjects } from './git-objects.ts'
import type { StoredFile } from './ports.ts'
import { childOf, parentOf, upFrom } from './tree.ts'

const MAX_READ_BYTES = 128 * 1_048_576
/** The most directories of objects that one repository may have, with those of the repositories that it shares. */
const MAX_STORES = 8
const TAIL_BYTES = 16_384
/** An older lock is taken for the remains of a crash. */
const LOCK_MS = 120_000
/** The reflog and some disks round their times down. */
const ROUNDING_MS = 2000
/** A line of the reflog. A commit moves HEAD too, but it changes no file. */
const MOVE = /^(?!0+ )([\da-f]{40,64}) ([\da-f]{40,64}) [^\t]* (\d+) [+-]\d+\t(?!commit)/
/** A clone writes its line before its files, so that time says nothing about them. */
const TIME = /> (\d+) [+-]\d+(?:\t(?!clone)|$)/

interface Loss {
  path: string
  /** The file as it was synced. */
  stored: StoredFile | undefined
}

interface Move {
  from: string
  to: string
  /** When HEAD came to `from`. A file that was written later may have had changes that no commit has. */
  sinceMs: number
  endMs: number
}

interface Checkouts {
  /** Maps each explained path to the `.git` that has its earlier content. */
  explained: Map<string, string>
  /** Whether Git is still at work in one of the repositories. */
  isRunning: boolean
  hasRepository: boolean
}

/** @param maxMisses - how many losses without an explanation make a mass change, whatever the others are */
export async function findCheckouts(
  folder: Folder,
  losses: Loss[],
  maxMisses: number,
  signal: AbortSignal,
): Promise<Checkouts> {
  const { disk, local, options } = folder
  const found: Checkouts = { explained: new Map(), isRunning: false, hasRepository: false }
  const budget = { bytes: MAX_READ_BYTES }
  let misses = 0
  const examine = async (top: string, own: Loss[]): Promise<void> => {
    found.hasRepository = true
    const git = childOf(top, '.git')
    // In a submodule or a linked worktree, files name the directories.
    const directory = resolve(folder.at(top), /^gitdir: (.+)/.exec(await readTail(disk, folder.at(git)))?.[1] ?? '.git')
    const lock = await disk.stat(join(directory, 'index.lock'))
    if (lock && Math.abs(options.now() - lock.mtimeMs) < LOCK_MS) return void (found.isRunning = true)
    const repository = await openRepository(disk, directory, budget)
    const moves = await readMoves(disk, join(directory, 'logs', 'HEAD'))
    for (const loss of own) {
      signal.throwIfAborted()
      if (misses > maxMisses) return
      const inner = loss.path.slice(childOf(top, '').length)
      const isHeld =
        !inner.startsWith('.git/') &&
        ((await isLeftByMove(folder, repository.objects, moves, loss, inner).catch(() => false)) ||
          (loss.stored !== undefined &&
            (await holdsContent(repository, inner, loss.stored, options.store, signal).catch(() => false))))
      if (isHeld) found.explained.set(loss.path, git)
      else misses++
    }
  }
  const findTop = ({ path }: Loss): string | undefined =>
    [...upFrom(parentOf(path)), ''].find((top) => local.get(childOf(top, '.git')))
  // A repository that cannot be read explains nothing more, so its files count as lost.
  for (const [top, own] of Map.groupBy(losses, findTop))
    if (top !== undefined) await examine(top, own).catch(() => undefined)
  signal.throwIfAborted()
  return found
}

async function openRepository(disk: Disk, directory: string, budget: { bytes: number }): Promise<Repository> {
  const common = resolve(directory, await readTail(disk, join(directory, 'commondir')))
  const stores = new Set([join(common, 'objects')])
  for (const store of stores)
    for (const line of (await readTail(disk, join(store, 'info', 'alternates'))).split('\n'))
      if (/^[^#]/.test(line) && stores.size < MAX_STORES) stores.add(resolve(store, line))
  const lastMove = (await readTail(disk, join(directory, 'logs', 'HEAD'))).split('\n').at(-1)!
  return {
    objects: new GitObjects(disk, [...stores], budget),
    head: /^[\da-f]+ ([\da-f]{40,64}) /.exec(lastMove)?.[1],
    hashName: /objectformat\s*=\s*sha256/i.test(await readTail(disk, join(common, 'config'))) ? 'sha256' : 'sha1',
  }
}

/** This reads no content, so it also explains large files, and those that a filter such as Git LFS has written. */
async function isLeftByMove(
  folder: Folder,
  objects: GitObjects,
  moves: readonly Move[],
  { path, stored }: Loss,
  inner: string,
): Promise<boolean> {
  for (const { from, to, sinceMs, endMs } of moves.filter((move) => move.endMs >= (stored?.mtimeMs ?? 0))) {
    const id = await objects.findFile(to, inner)
    if (id === (await objects.findFile(from, inner))) continue
    if ((stored?.mtimeMs ?? 0) > sinceMs) return false
    // The file must still be as the last move that changed it has left it.
    const facts = await folder.disk.stat(folder.at(path))
    const isGone = facts === undefined || facts.kind === 'directory'
    return id === undefined ? isGone : !isGone && facts.ctimeMs <= endMs
  }
  return false
}

/** Returns the last moves of HEAD, the newest first. */
async function readMoves(disk: Disk, reflog: string): Promise<Move[]> {
  const lines = (await readTail(disk, reflog)).split('\n').reverse()
  const lastMs = Math.ceil((await disk.stat(reflog))?.mtimeMs ?? 0)
  return lines.flatMap((line, at) => {
    const [, from, to, seconds] = MOVE.exec(line) ?? []
    const endMs = at === 0 ? lastMs : Math.min(lastMs, Number(seconds) * 1000 + ROUNDING_MS)
    const sinceMs = Number(TIME.exec(lines[at + 1] ?? '')?.[1] ?? Infinity) * 1000 + ROUNDING_MS
    return from === undefined || to === undefined ? [] : { from, to, sinceMs, endMs }
  })
}

async function readTail(disk: Disk, path: string): Promise<string> {
  const facts = await disk.stat(path)
  if (facts?.kind !== 'file') return ''
  return new TextDecoder().decode(await disk.slice(path, Math.max(0, facts.size - TAIL_BYTES), TAIL_BYTES)).trim()
}
