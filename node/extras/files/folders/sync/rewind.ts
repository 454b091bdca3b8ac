/** Keeps the older content that a restored home cell brings back from taking the names of newer files. */
import type { Folder } from './folder.ts'
import { precedes, tracesOf } from './past.ts'
import type { Step } from './plan.ts'
import type { StoredFile, Version } from './ports.ts'
import type { Entries } from './sync-index.ts'

/** @param time - `ctimeMs` also shows that an old file was put at the path later */
async function isLater(
  folder: Folder,
  path: string,
  stored: StoredFile,
  time: 'mtimeMs' | 'ctimeMs' = 'mtimeMs',
): Promise<boolean> {
  const facts = await folder.disk.stat(folder.at(path)).catch(() => undefined)
  return facts !== undefined && Math.round(facts[time]) > stored.mtimeMs
}

/**
 * Returns the base that replaces that of a device whose home cell went back. It has only the stored files that this device
 * has seen replaced, so nothing is deleted, and the newer files are sent as ordinary edits.
 */
export async function baseAfterRollback(folder: Folder, head: Version, signal: AbortSignal): Promise<Entries> {
  const { index, local, remote, options } = folder
  const differing = index.base
    .entries()
    .flatMap(([path, synced]) => {
      const [here, stored] = [local.get(path), remote.get(path)]
      const isFile = synced.kind === 'file' && here?.kind === 'file' && stored?.kind === 'file'
      return isFile && here.hash !== stored.hash ? [{ path, synced, here, stored }] : []
    })
    .toArray()
  const paths = differing.map(({ path }) => path)
  const { traces, isWhole } = await tracesOf(options.store, paths, signal)
  const entries: Entries = []
  for (const { path, synced, here, stored } of differing) {
    const { hashes, since } = traces.get(path)!
    // Another device may have brought back the very file that this one has edited since.
    if (synced.hash !== stored.hash && !precedes(since, index.notes)) continue
    // A device can see a version without receiving its files. It then has content that the history knows as older.
    const isUnknown = !hashes.has(here.hash) && (synced.hash === stored.hash || !hashes.has(synced.hash))
    const mayBeNewer = (isUnknown && head.isRestoredHere !== true) || here.hash === synced.hash
    if ((isUnknown && isWhole) || (mayBeNewer && (await isLater(folder, path, stored))))
      entries.push([path, { ...synced, hash: stored.hash, size: stored.size, stamp: '' }])
  }
  return entries
}

/**
 * Decides the conflicts with stored files from before a restore. As a rule the stored file keeps the name. Here the later
 * file does, unless the history knows it as older, because a copy of a directory gives old files new times. If the history
 * is not whole, its silence proves nothing, and only a device that has kept its directory can trust the times.
 * Without a base, as after a new join, a file that the history knows as older is no conflict either.
 */
export async function preferNewer(folder: Folder, head: Version, steps: Step[], signal: AbortSignal): Promise<Step[]> {
  const { index, remote, options } = folder
  const rewoundMs = Math.max(index.notes.rewoundMs ?? -Infinity, head.restoredAt ?? -Infinity)
  const erased = steps.map((step) => (step.do === 'erase' ? remote.get(step.path) : undefined))
  const moved = new Set(erased.map((entry) => entry?.kind === 'file' && entry.hash))
  const conflicts = steps.flatMap((step) => {
    if (step.do !== 'set aside') return []
    const stored = remote.get(step.path)
    if (stored?.kind !== 'file') return []
    const isRewound = stored.mtimeMs <= rewoundMs
    return isRewound || (index.base.get(step.path) === undefined && !moved.has(step.file.hash))
      ? [{ path: step.path, here: step.file, stored, isRewound }]
      : []
  })
  if (conflicts.length === 0) return steps
  const paths = conflicts.map(({ path }) => path)
  const { traces, isWhole } = await tracesOf(options.store, paths, signal)
  const trustsTimes = isWhole || (index.notes.keptDirectory === true && head.isRestoredHere !== true)
  const decided = new Map<string, Step[]>()
  for (const { path, here, stored, isRewound } of conflicts) {
    const [{ hashes, since, isChange }, later] = [
      traces.get(path)!,
      await isLater(folder, path, stored, isRewound ? 'mtimeMs' : 'ctimeMs'),
    ]
    if (hashes.has(here.hash) && !later) decided.set(path, [{ do: 'download', path, file: stored }])
    if (!isRewound || hashes.has(here.hash) || !later || !trustsTimes || options.readOnly()) continue
    // What this device had sent itself was on its disk, so the later file is an edit of it.
    const copy: Step[] = isChange && since?.isOwn === true ? [] : [{ do: 'copy aside', path, file: stored }]
    decided.set(path, [...copy, { do: 'upload', path, file: here }])
  }
  return steps.flatMap((step) =>
    decided.has(step.path) ? (step.do === 'download' ? decided.get(step.path)! : []) : step,
  )
}
