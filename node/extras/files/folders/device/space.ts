import { lstat, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { anySignal } from '../../../../../protocols/shared/any-signal.ts'
import { humanSize } from '../../../../base/cli/text.ts'

const MEASURING_MS = 3000

/** Adds up the files that can be seen before the signal aborts, so the result is a lower bound. */
async function sizeOf(directory: string, signal: AbortSignal): Promise<number> {
  let bytes = 0
  for (const name of await readdir(directory).catch(() => [])) {
    if (signal.aborted) break
    const found = await lstat(join(directory, name)).catch(() => undefined)
    if (found?.isDirectory()) bytes += await sizeOf(join(directory, name), signal)
    else if (found?.isFile()) bytes += found.size
  }
  return bytes
}

export interface Place {
  name: string
  freeBytes: number
  remedy: string
}

/** Names the places that have too little room for an encrypted copy of a directory. */
export async function spaceWarnings(
  directory: string,
  places: readonly Place[],
  signal: AbortSignal,
): Promise<string[]> {
  const bytes = await sizeOf(directory, anySignal([signal, AbortSignal.timeout(MEASURING_MS)]))
  return places
    .filter(({ freeBytes }) => freeBytes < bytes)
    .map(
      ({ name, freeBytes, remedy }) =>
        `The files take ${humanSize(bytes)}, but ${name} has ${humanSize(Math.max(0, freeBytes))} left. ${remedy}`,
    )
}
