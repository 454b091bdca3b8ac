import { closeSync, constants, openSync } from 'node:fs'
import { IS_LINUX } from './system.ts'

/** Linux takes a path of 4,095 bytes. The rest is room for a name beside it. */
const MAX_BYTES = 3700
const MAX_OPEN = 32

/** Reaches paths of any length on Linux, through descriptors of the directories on the way. */
export class LongPaths implements Disposable {
  readonly #open = new Map<string, number>()

  /** @returns what a call on the file takes. It is valid until the next use of this object. */
  at(path: Buffer): Buffer {
    if (path.length <= MAX_BYTES || !IS_LINUX) return path
    if (this.#open.size > MAX_OPEN) this[Symbol.dispose]()
    let [rest, done] = [path, 0]
    for (let cut; rest.length > MAX_BYTES && (cut = rest.lastIndexOf('/', MAX_BYTES)) > 32;) {
      done = path.length - (rest.length - cut)
      const fd = this.#open.getOrInsertComputed(path.toString('latin1', 0, done), () =>
        openSync(rest.subarray(0, cut), constants.O_RDONLY | constants.O_DIRECTORY),
      )
      rest = Buffer.concat([Buffer.from(`/proc/self/fd/${fd}`), rest.subarray(cut)])
    }
    return rest
  }

  [Symbol.dispose](): void {
    for (const fd of this.#open.values()) closeSync(fd)
    this.#open.clear()
  }
}
