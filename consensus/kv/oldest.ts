import type { TreeEntry } from '../cell-state/index.ts'
import type { KeyView } from './view.ts'

/**
 * The oldest row of history. Once history is full every put removes one, and searching for it costs as much as the put.
 * So the requests of one command share a place in the table.
 */
export class OldestChange {
  #rest: Iterator<TreeEntry, undefined> | undefined
  #row: TreeEntry | undefined

  /** @returns undefined if history is empty */
  find(view: KeyView): TreeEntry | undefined {
    if (this.#row !== undefined) return this.#row
    this.#rest = view.rows('h')
    return (this.#row = this.#rest.next().value)
  }

  /** Call this when the row has been deleted. */
  pass(): void {
    this.#row = this.#rest?.next().value
  }

  /** Call this when history may change anywhere but at its end, or when changes were undone. */
  forget(): void {
    this.#row = undefined
  }
}
