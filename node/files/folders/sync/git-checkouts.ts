/** Finds the files that Git has removed or rewritten on its way from one commit to another. Git can bring those back. */
import { join, resolve } from 'node:path'
import type { Disk } from './disk.ts'
import type { Folder } from './folder.ts'
import { GitObjects } from './git-objects.ts'
import { childOf, parentOf, upFrom } from './tree.ts'

const MAX_READ_BYTES = 128 * 1_048_576
const TAIL_BYTES = 16_384
/** An older lock is taken for the remains of a crash. */
const LOCK_MS = 120_000
/** The reflog and some disks round their times down. */
const ROUNDING_MS = 2000
/** A line of the reflog. A commit moves HEAD too, but it changes no file. */
const MOVE = /^(?!0+ )([\da-f]{40,64}) ([\da-f]{40,64}) [^\t]* (\d+) [+-]\d+\t(?!commit)/

interface Loss {
  path: string
  /** When the lost content was written. */
  writtenMs: number
}

interface Checkouts {
  /** Maps each explained path to the `.git` that has its earlier content. */
  explained: Map<string, string>
  /** Whether Git is still at work in one of the repositories. */
  isRunning: boolean
  hasRepository: boolean
}

export async function findCheckouts(folder: Folder, losses: Loss[], signal: AbortSignal): Promise<Checkouts> {
  const { disk, local } = folder
  const found: Checkouts = { explained: new Map(), isRunning: false, hasRepository: false }
  const budget = { bytes: MAX_READ_BYTES }
  const examine = async (top: string, own: Loss[]): Promise<void> => {
    found.hasRepository = true
    const git = childOf(top, '.git')
    // In a submodule or a linked worktree, files name the directories.
    const directory = resolve(folder.at(top), /^gitdir: (.+)/.exec(await readTail(disk, folder.at(git)))?.[1] ?? '.git')
    const common = resolve(directory, await readTail(disk, join(directory, 'commondir')))
    const lock = await disk.stat(join(directory, 'index.lock'))
    if (lock && Math.abs(folder.options.now() - lock.mtimeMs) < LOCK_MS) return void (found.isRunning = true)
    const moves = await readMoves(disk, join(directory, 'logs', 'HEAD'))
    const objects = new GitObjects(disk, join(common, 'objects'), budget)
    for (const { path, writtenMs } of own) {
      signal.throwIfAborted()
      const inner = path.slice(childOf(top, '').length)
      for (const { from, to, endMs } of moves.filter((move) => move.endMs >= writtenMs)) {
        const id = await objects.findFile(to, inner)
        if (id === (await objects.findFile(from, inner))) continue
        // The file must still be as the last move that changed it has left it.
        const facts = await disk.stat(folder.at(path))
        const isGone = facts === undefined || facts.kind === 'directory'
        if (id === undefined ? isGone : !isGone && facts.ctimeMs <= endMs) found.explained.set(path, git)
        break
      }
    }
  }
  const findTop = ({ path }: Loss): string | undefined =>
    [...upFrom(parentOf(path)), ''].find((top) => local.get(childOf(top, '.git')))
  // A repository that cannot be read explains nothing more, so its files count as lost.
  for (const [top, own] of Map.groupBy(losses, findTop))
    if (top !== undefined) await examine(top, own).catch(() => signal.throwIfAborted())
  return found
}

/** Returns the last moves of HEAD, the newest first. */
async function readMoves(disk: Disk, reflog: string): Promise<{ from: string; to: string; endMs: number }[]> {
  const lines = (await readTail(disk, reflog)).split('\n').reverse()
  const lastMs = Math.ceil((await disk.stat(reflog))?.mtimeMs ?? 0)
  return lines.flatMap((line, at) => {
    const [, from, to, seconds] = MOVE.exec(line) ?? []
    const endMs = at === 0 ? lastMs : Math.min(lastMs, Number(seconds) * 1000 + ROUNDING_MS)
    return from === undefined || to === undefined ? [] : { from, to, endMs }
  })
}

async function readTail(disk: Disk, path: string): Promise<string> {
  const facts = await disk.stat(path)
  if (facts?.kind !== 'file') return ''
  return new TextDecoder().decode(await disk.slice(path, Math.max(0, facts.size - TAIL_BYTES), TAIL_BYTES)).trim()
}
