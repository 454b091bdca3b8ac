import { parseCheckpoint, wordOf, type Checkpoint } from '../../../consensus/tlog/index.ts'
import type { Journal } from './journal.ts'
import { keyOfOrigin } from './origin.ts'

/**
 * The only evidence that a node was restored from an older copy: a checkpoint that the node itself has signed, and that
 * its journal does not contain. It makes no difference who brings it.
 *
 * @returns the checkpoint, if the text is such evidence
 */
export async function lostHeadIn(text: string, { origin, store }: Journal): Promise<Checkpoint | undefined> {
  const checkpoint = parseCheckpoint(text)
  if (checkpoint?.origin !== origin || !wordOf(checkpoint.note, keyOfOrigin(origin, 'plain')!)) return undefined
  const { size, root } = checkpoint
  return size <= store.size && Buffer.compare(root, await store.tree.root(size)) === 0 ? undefined : checkpoint
}
