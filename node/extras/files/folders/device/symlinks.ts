import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { Tree, type Blocks } from '../format/index.ts'
import { Mirror } from '../sync/remote.ts'
import { isLink, Tree as Paths, type RemoteEntry } from '../sync/tree.ts'
import { readerOf } from './blocks.ts'
import type { Opened } from './vault.ts'

/** Returns the top directory of a version without its links. */
export async function withoutLinks({ version, keyring }: Opened, blocks: Blocks, signal: AbortSignal) {
  const paths = new Paths<RemoteEntry>()
  const reader = readerOf(
    () => blocks.get,
    () => keyring,
  )
  if (!(await new Mirror(paths, reader).follow(version.tree, signal)))
    throw new CodedError('E_CONTENT_NOT_FOUND', 'a stored directory cannot be read, so its links cannot be removed', {
      hint: `${kairos('folder status', '"')} names the directory`,
    })
  const links = paths.entries().filter(([, entry]) => isLink(entry))
  return new Tree(blocks, keyring).change(version.tree, links.map(([path]) => ({ path, entry: undefined })).toArray())
}
