/**
 * A controller that also aborts with `parent`, until `unlink`. For what happens thousands of times a second:
 * `AbortSignal.any` keeps weak references, which cost more than to fetch a small block.
 */
export class LinkedAbort extends AbortController {
  readonly #parent: AbortSignal | undefined
  readonly #follow = (): void => this.abort(this.#parent?.reason)

  constructor(parent: AbortSignal | undefined) {
    super()
    this.#parent = parent
    if (parent?.aborted === true) this.#follow()
    else parent?.addEventListener('abort', this.#follow)
  }

  unlink(): void {
    this.#parent?.removeEventListener('abort', this.#follow)
  }
}
