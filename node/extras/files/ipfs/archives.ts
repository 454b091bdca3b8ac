import { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import { followedLinks, type ArchiveWatch, type Content } from '../../../files/content/index.ts'
import type { Origins } from './origins.ts'

/**
 * An archive that links to a block which it does not contain could publish private content. Its blocks with links are
 * therefore suspect before they are stored, and are cleared only when the whole archive has arrived and is complete.
 * The blocks of a complete archive count as built here.
 *
 * @param onSuspect - called when the import has left suspect blocks behind
 */
export function watchArchive({ built }: Pick<Content, 'built'>, origins: Origins): ArchiveWatch {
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
    async end() {
      if (lacking.size > 0) return
      await origins.clear(linking)
      await built.add(Array.from(contained, (key) => CID.decode(Buffer.from(key, 'latin1'))))
    },
  }
}
