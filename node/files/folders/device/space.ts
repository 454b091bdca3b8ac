import { lstat, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { humanSize } from '../../../base/cli/text.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'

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

/** Names the places that have too little room for an encrypted copy of a directory. */
export async function spaceWarnings(
  node: NodeContext,
  directory: string,
  allowances: readonly (readonly [place: string, freeBytes: number])[],
  signal: AbortSignal,
): Promise<string[]> {
  const bytes = await sizeOf(directory, AbortSignal.any([signal, AbortSignal.timeout(MEASURING_MS)]))
  const places = [...allowances]
  if (node.membership.self.role === 'full') places.push(["this node's store", (await node.content.space()).freeBytes])
  return places
    .filter(([, freeBytes]) => freeBytes < bytes)
    .map(
      ([place, free]) => `The files take ${humanSize(bytes)}, but ${place} has ${humanSize(Math.max(0, free))} left.`,
    )
}
