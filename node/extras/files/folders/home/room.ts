import type { NodeContext } from '../../../../base/host/node-context.ts'

const MAX_RESERVE_BYTES = 4 * 1_048_576

/** Returns how many bytes of files this node's store can take. A reserve is left, because even a deletion stores listings. */
export async function roomOf({ content }: NodeContext): Promise<number> {
  const { freeBytes, totalBytes } = await content.space({ withYielding: true })
  return Math.max(0, Math.floor(freeBytes - Math.min(MAX_RESERVE_BYTES, totalBytes / 64)))
}
