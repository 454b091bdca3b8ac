import type { CID } from 'multiformats/cid'
import { keyOf } from '../../protocols/shared/key-of.ts'
import { isLeaf, linksOf, type ArchiveWatch } from '../content/index.ts'
import type { Origins } from './origins.ts'

/**
 * An archive that links to a block which it does not contain could publish private content. Its blocks with links are
 * therefore suspect before they are stored, and are cleared only when the whole archive has arrived and is complete.
 *
 * @param onSuspect - called when the import has left suspect blocks behind
 */
export function watchArchive(origins: Origins, onSuspect: () => Promise<void>): ArchiveWatch {
  const linking: CID[] = []
  /** Both hold CIDs, not hashes, because the same bytes have other links under another codec. */
  const [contained, lacking] = [new Set<string>(), new Set<string>()]
  return {
    async beforeStore(cid, bytes) {
      const key = keyOf(cid.toV1().bytes)
      contained.add(key)
      lacking.delete(key)
      const links = followedLinks(cid, bytes)
      if (links.length === 0) return
      for (const link of links) if (!contained.has(keyOf(link.bytes))) lacking.add(keyOf(link.bytes))
      linking.push(cid)
      await origins.suspect(cid)
    },
    end: () => (lacking.size === 0 ? origins.clear(linking) : onSuspect()),
  }
}

/** The gateway follows no link of a block that it cannot decode. */
function followedLinks(cid: CID, bytes: Uint8Array): CID[] {
  try {
    return isLeaf(cid) ? [] : linksOf(cid, bytes)
  } catch {
    return []
  }
}
