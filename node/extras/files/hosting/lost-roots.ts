import { CID } from 'multiformats/cid'
import type { NodeContext } from '../../../base/host/node-context.ts'

/** Half of the searches that a node runs at once. */
const SEARCHES_AT_ONCE = 16

/**
 * Fetches the first block of each root into the store. A restored host may hold many roots that nobody has any more, and
 * each search for one lasts until its timeout, so the searches run side by side.
 *
 * @param signal - ends the searches without an error
 * @returns the roots whose block has not arrived
 */
export async function searchRoots(
  content: NodeContext['content'],
  roots: readonly string[],
  signal: AbortSignal,
): Promise<Set<string>> {
  const [waiting, lost] = [roots.values(), new Set<string>()]
  const search = async (): Promise<void> => {
    // One operation runs one search at a time.
    const get = content.fetching()
    for (const root of waiting) await get(CID.parse(root), signal).catch(() => lost.add(root))
  }
  await Promise.all(Array.from({ length: Math.min(SEARCHES_AT_ONCE, roots.length) }, search))
  return lost
}
