import { isCid, parseCid } from '../../../protocols/shared/content-path.ts'
import { checkRoot, checkWalkable, isLeaf, requireCheckable, writtenLinksOf, type Content } from '../content/index.ts'
import type { PinMode } from './schemas.ts'

/** @throws {CodedError} E_HASH_UNSUPPORTED or E_CODEC_UNSUPPORTED if the CID alone shows that no holder could pin it */
export function requirePinnable(path: string, mode: PinMode | undefined): void {
  if (!isCid(path)) return
  const cid = parseCid(path)
  checkRoot(cid)
  requireCheckable(cid)
  if (mode !== 'direct') checkWalkable(cid)
}

/** As `requirePinnable`, and it also reads the links of the root if this node stores that block. */
export async function requirePinnableHere(content: Content, path: string, mode: PinMode | undefined): Promise<void> {
  requirePinnable(path, mode)
  if (!isCid(path) || mode === 'direct') return
  const cid = parseCid(path)
  const bytes = isLeaf(cid) ? undefined : await content.stored(cid, 'checksum').catch(() => undefined)
  if (bytes !== undefined) writtenLinksOf(cid, bytes)
}
