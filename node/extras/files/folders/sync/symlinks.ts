/** A symbolic link is synced like a small file whose content is its target. Nothing follows the link. */
import { readUpTo } from '../../../../../protocols/shared/read-bytes.ts'
import { verified } from './content.ts'
import type { Disk, Facts } from './disk.ts'
import type { StoredFile } from './ports.ts'
import type { Linkage } from './tree.ts'

const MAX_TARGET_BYTES = 4095

export const linkageOf = ({ isLink }: Linkage): Linkage => (isLink ? { isLink } : {})
export const kindOnDisk = ({ isLink }: Linkage): Facts['kind'] => (isLink ? 'link' : 'file')

export async function createLink(
  disk: Disk,
  path: string,
  link: StoredFile,
  content: AsyncIterable<Uint8Array>,
): Promise<void> {
  const target = await readUpTo(link.size <= MAX_TARGET_BYTES ? verified(content, link) : [])
  if (target.length === 0 || target.includes(0)) throw new Error('the stored link has an invalid target')
  await disk.symlink(target, path)
}
