import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'
import { setAside } from '../../mesh/cell/index.ts'
import { readOptional, syncDirectory, writeFileDurable } from '../../base/storage/files.ts'
import { requireMovable, storageError } from '../../base/storage/storage-error.ts'
import { forgetStores } from '../../base/storage/store-marks.ts'
import { rename } from '../../base/system/files.ts'

const PLAN_FILE = 'restore.plan'

/** Where a restore prepares the file or directory that is to replace `target`. */
export function stagedOf(target: string): string {
  return `${target}.restoring`
}

/**
 * Replaces the targets with what is staged for them. Writing the list of them is the commit: before it the node is as it
 * was, and after it the next `kairos run` or `kairos restore` finishes the renames.
 *
 * @returns where the replaced files and directories are kept
 */
export async function commitRestore(root: string, targets: readonly string[]): Promise<string[]> {
  targets.forEach(requireMovable)
  await forgetStores(root, targets)
  for (const directory of new Set(targets.map(dirname))) await syncDirectory(directory)
  await writeFileDurable(join(root, PLAN_FILE), JSON.stringify(targets.map((target) => relative(root, target))))
  return finishRestore(root)
}

/** Finishes a committed restore, if there is one. The caller holds the node's lock. @returns as {@link commitRestore} */
export async function finishRestore(root: string): Promise<string[]> {
  const plan = await readOptional(join(root, PLAN_FILE))
  if (plan === undefined) return []
  const kept: string[] = []
  try {
    for (const target of (JSON.parse(plan.toString()) as string[]).map((name) => resolve(root, name))) {
      if (!existsSync(stagedOf(target))) continue
      const aside = await setAside(target)
      if (aside !== undefined) kept.push(aside)
      await rename(stagedOf(target), target)
      await syncDirectory(dirname(target))
    }
    await rm(join(root, PLAN_FILE))
    await syncDirectory(root)
  } catch (error) {
    throw storageError(error, join(root, PLAN_FILE))
  }
  return kept
}
