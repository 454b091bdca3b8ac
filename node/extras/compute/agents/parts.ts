// A box that is too large for one entry continues under `AGENT/~/KEY/NUMBER` in the same map. The parts so sort after
// the agent's other entries, and the commands that remove an agent remove them too.
import { requireVersion, type Draft, type FeatureMap, type Tree } from '../../../../consensus/cell-state/index.ts'
import { MAX_BOX_BYTES } from './limits.ts'

type Boxes = FeatureMap<Uint8Array>

const prefixOf = (key: string): string => `${key.replace('/', '/~/')}/`

export const isPart = (key: string): boolean => key.includes('/~/')

/** The entries that a box needs beside its first. */
export const partsIn = (bytes: number): number => Math.max(0, Math.ceil(bytes / MAX_BOX_BYTES) - 1)

/** @param first - the entry under the key */
export function wholeBox(tree: Tree, map: Boxes, key: string, first: Uint8Array): Uint8Array {
  if (first.length < MAX_BOX_BYTES) return first
  return Buffer.concat([first, ...map.entries(tree, undefined, prefixOf(key)).map(([, part]) => part)])
}

/** Sets a box of any size, or deletes it. @returns false if the map has refused an entry */
export function writeBox(draft: Draft, map: Boxes, key: string, box: Uint8Array | null): boolean {
  const prefix = prefixOf(key)
  const count = partsIn(box?.length ?? 0)
  for (const unused of [...map.keys(draft.tree, prefix)].slice(count)) map.delete(draft, unused)
  if (box === null) return map.delete(draft, key).ok
  // This is part of the agreed effect, so replays need it.
  if (count > 0) requireVersion(draft, 6)
  for (let at = 0; at <= count; at++) {
    const part = box.subarray(at * MAX_BOX_BYTES, (at + 1) * MAX_BOX_BYTES)
    if (!map.set(draft, at === 0 ? key : prefix + String(at).padStart(2, '0'), part).ok) return false
  }
  return true
}
