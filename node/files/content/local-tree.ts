import { LongPaths } from '../../base/system/long-paths.ts'
import { encodeName } from './file-names.ts'

/** No text of this length has more bytes than the system takes. */
const SHORT_PATH = 1200

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')))

export const joined = (root: string, below: string): string =>
  below === '' ? root : root.endsWith('/') ? root + below : `${root}/${below}`

/** A file or directory of this machine. A path below it has `/` between its names, and its own path is empty. */
export class LocalTree implements Disposable {
  readonly root: string
  readonly #long = new LongPaths()

  constructor(root: string) {
    this.root = root
  }

  /** @returns the path that messages name */
  shown(below: string): string {
    return joined(this.root, below)
  }

  /** @returns the path for a call that follows at once, whatever its length and its encoding */
  at(below: string): string | Buffer {
    const path = joined(this.root, below)
    return path.length < SHORT_PATH && path.isWellFormed() ? path : this.#long.at(encodeName(path))
  }

  [Symbol.dispose](): void {
    this.#long[Symbol.dispose]()
  }
}
