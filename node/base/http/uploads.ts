import { contentPath, parsePath } from '../../../protocols/shared/content-path.ts'
import type { Caller } from './caller.ts'

const MAX_UPLOADS = 4096

/** @returns undefined for a name, or for a text that is no path */
export const rootOf = (path: string): string | undefined =>
  contentPath(path) === undefined ? undefined : parsePath(path).root.toV1().toString()

/**
 * The latest content that tokens have added to this node from bytes. No prefix can name the CID of a program before
 * it is uploaded, and a token that has supplied the bytes learns nothing by reading them.
 */
export class Uploads {
  readonly #latest = new Set<{ token: string; cid?: string }>()

  /** @returns a function that takes the CIDs of the upload's answer, of which the last is its root */
  begin(token: string): (cid: string) => void {
    const upload: { token: string; cid?: string } = { token }
    this.#latest.add(upload)
    if (this.#latest.size > MAX_UPLOADS) this.#latest.delete(this.#latest.values().next().value!)
    return (cid) => void (upload.cid = cid)
  }

  has({ tokenName }: Caller, path: string): boolean {
    const root = rootOf(path)
    return (
      root !== undefined &&
      this.#latest.values().some(({ token, cid }) => token === tokenName && cid !== undefined && rootOf(cid) === root)
    )
  }
}
