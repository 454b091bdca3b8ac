import { join } from 'node:path'
import { unstoredBytes, type Tree, type TreeNode } from '../../../../consensus/cell-state/index.ts'
import { openDatabase, type Database } from '../../../base/storage/database.ts'
import { NodeStore } from './node-store.ts'

const MEMORY_BYTES = 16_777_216

interface Temporary {
  readonly path: string
  remove(): Promise<void>
}

/** Holds the parts of a tree that is too large for memory, in a directory that is created at the first use. */
export class ScratchTree {
  readonly #create: () => Temporary
  #temporary: Temporary | undefined
  #database: Database | undefined
  #nodes: NodeStore | undefined

  constructor(create: () => Temporary) {
    this.#create = create
  }

  /** The subtrees are read from the disk afterwards, until `remove` is called. */
  async store(subtrees: readonly TreeNode[]): Promise<void> {
    if (this.#nodes === undefined) {
      this.#temporary = this.#create()
      const directory = join(this.#temporary.path, 'state')
      // A failure is thrown as well, so nobody needs to be told.
      const onFatal = () => undefined
      this.#database = await openDatabase(directory, { onFatal })
      this.#nodes = new NodeStore({ database: this.#database, directory, onFatal })
    }
    await this.#nodes.write(subtrees)
  }

  /** Stores a tree whose changes take much memory. Its stored nodes must be from here. */
  async relieve({ top }: Tree): Promise<void> {
    if (unstoredBytes(top) > MEMORY_BYTES) await this.store([top!])
  }

  async remove(): Promise<void> {
    await this.#database?.close()
    await this.#temporary?.remove()
  }
}
