import { once } from 'node:events'
import { existsSync, lstatSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import { assertInvariant } from '../../../../protocols/shared/invariant.ts'
import { syncDirectory } from '../../../base/storage/files.ts'
import { requireMovable, storageError } from '../../../base/storage/storage-error.ts'
import { rename } from '../../../base/system/files.ts'

interface Trial {
  /** The generation that the node is to join. */
  generation: string | undefined
  isAdmitted: boolean
  passed: PromiseWithResolvers<void>
}

/** The directories that this process is trying to do without. */
const ON_TRIAL = new Map<string, Trial>()

export function findWantedGeneration(directory: string): string | undefined {
  return ON_TRIAL.get(directory)?.generation
}

export function isAdmittedOnTrial(directory: string): boolean {
  return ON_TRIAL.get(directory)?.isAdmitted === true
}

/**
 * A trial that fails deletes the new log. So a node that its cell has let in must wait here before it acknowledges an
 * entry, or the cell would count on a vote that is then thrown away.
 */
export async function awaitTrial(directory: string, signal: AbortSignal): Promise<void> {
  const trial = ON_TRIAL.get(directory)
  if (trial === undefined || signal.aborted) return
  trial.isAdmitted = true
  await Promise.race([trial.passed.promise, once(signal, 'abort')])
}

/** Where the stores that are to replace those of `directory` are written. */
export function draftOf(directory: string): string {
  return `${directory}.new`
}

/** Replaces the directory with its draft. The first rename is the commit. @returns as {@link finishSwap} */
export async function commitSwap(directory: string): Promise<string | undefined> {
  requireMovable(directory)
  await syncDirectory(draftOf(directory))
  await move(draftOf(directory), readyOf(directory))
  return finishSwap(directory)
}

/**
 * Completes a swap that was committed, also one that a crash interrupted. It also takes back a trial whose process
 * has ended. Call it before the stores are opened.
 *
 * @returns where the replaced directory is kept; undefined if none was replaced
 */
export async function finishSwap(directory: string): Promise<string | undefined> {
  if (!ON_TRIAL.has(directory) && existsSync(trialOf(directory))) await move(trialOf(directory), readyOf(directory))
  if (!existsSync(readyOf(directory))) return undefined
  const kept = await setAside(directory)
  await move(readyOf(directory), directory)
  return kept
}

/** Moves the directory away until {@link endTrial}. If this process ends before that, the next start puts it back. */
export async function beginTrial(directory: string, generation?: string): Promise<undefined> {
  assertInvariant(!existsSync(trialOf(directory)), 'a trial would replace the stores that an earlier one has put away')
  ON_TRIAL.set(directory, { generation, isAdmitted: false, passed: Promise.withResolvers() })
  if (existsSync(directory)) await move(directory, trialOf(directory))
}

/**
 * @param isPassed - if false, what was stored during the trial is deleted, so the caller must hold the node's lock
 * @returns where the directory of a passed trial is kept
 */
export async function endTrial(directory: string, isPassed: boolean): Promise<string | undefined> {
  const kept = isPassed ? await keepAs(trialOf(directory), directory) : undefined
  if (isPassed) ON_TRIAL.get(directory)?.passed.resolve()
  ON_TRIAL.delete(directory)
  if (isPassed) return kept
  if (!existsSync(trialOf(directory))) return undefined
  await rm(directory, { recursive: true, force: true })
  return finishSwap(directory)
}

/** @returns the new name of the directory; undefined if it does not exist */
export function setAside(directory: string): Promise<string | undefined> {
  return keepAs(directory, directory)
}

async function keepAs(source: string, directory: string): Promise<string | undefined> {
  if (!isTaken(source)) return undefined
  let count = 1
  while (isTaken(`${directory}.old-${count}`)) count += 1
  await move(source, `${directory}.old-${count}`)
  return `${directory}.old-${count}`
}

/** Unlike `existsSync`, this sees a link that leads nowhere. */
function isTaken(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined
}

function trialOf(directory: string): string {
  return `${directory}.trial`
}

function readyOf(directory: string): string {
  return `${directory}.ready`
}

async function move(from: string, to: string): Promise<void> {
  try {
    await rename(from, to)
    await syncDirectory(dirname(to))
  } catch (error) {
    throw storageError(error, from)
  }
}
