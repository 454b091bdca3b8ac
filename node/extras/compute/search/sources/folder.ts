import type { Caller } from '../../../../base/http/caller.ts'
import { mayAccess } from '../../../../base/http/rights.ts'
import type { FolderContents } from '../../../files/folders/index.ts'
import type { Details, Item } from '../store/segment.ts'
import type { Shelf } from '../store/shelf.ts'
import { hasDocumentName } from '../documents/kinds.ts'
import { hasBinaryName } from '../text/decode.ts'
import { maxBytesOf, put, type AccessPath, type Draft, type Source, type Work } from './source.ts'

/** A search waits for a scan that has just begun, but not for a long transfer. */
const YOUNG_SYNC_MS = 3000
const RETRY_MS = 600_000
const GROUP = ''

/** Changes when new limits may give another result for a file. */
function limitsOf(path: string, size: number, work: Work): string {
  return size > maxBytesOf(path, work) ? '+' : hasDocumentName(path) ? `<${work.maxFileBytes}` : ''
}

/** One private folder of this device. Its text is read from the person's directory, and never leaves the device. */
export class FolderSource implements Source {
  readonly embedding = 'here'
  readonly shelf: Shelf
  readonly #folder: FolderContents
  #isFull = false
  #hasUnread = false
  #indexed = ''
  #indexedAt = 0
  #staleHits = 0

  constructor(folder: FolderContents, shelf: Shelf) {
    this.#folder = folder
    this.shelf = shelf
  }

  async look(occasion: 'timer' | 'search' | 'wait'): Promise<void> {
    if (occasion === 'wait') await this.#folder.scan()
    else if (occasion === 'search' && this.#folder.syncingForMs() < YOUNG_SYNC_MS) await this.#folder.settle()
    // Other content may have made room, and an unreadable file may have been mended.
    if ((this.#isFull || this.#hasUnread) && performance.now() - this.#indexedAt > RETRY_MS) this.#indexed = ''
  }

  isDue(caller?: Caller): boolean {
    return this.#indexed !== this.#revision() && (caller === undefined || this.doorsOf(caller).length > 0)
  }

  isFull(caller?: Caller): boolean {
    return this.#isFull && (caller === undefined || this.doorsOf(caller).length > 0)
  }

  async update(work: Work): Promise<void> {
    const revision = this.#revision()
    const { shelf } = this
    const entries = this.#folder.entries().set('', null)
    for (const item of shelf.groups.get(GROUP)?.values() ?? []) if (!entries.has(item.path)) shelf.remove(item)
    await shelf.flush(work.slice)
    let isFull = false
    for (const [path, file] of entries) {
      const stamp = file === null ? '/' : `${file.hash.slice(0, 12)}${limitsOf(path, file.size, work)}`
      const old = shelf.get(GROUP, path)
      await work.slice()
      if (old?.stamp === stamp && old.skipped !== 'unavailable') continue
      if (isFull && old === undefined) continue
      const draft = await this.#draftOf(path, stamp, work)
      if (draft !== undefined) isFull = !(await put(shelf, draft, work)) || isFull
      else if (old !== undefined) shelf.remove(old)
    }
    await shelf.flush(work.slice)
    this.#isFull = isFull
    this.#hasUnread =
      shelf.groups
        .get(GROUP)
        ?.values()
        .some(({ skipped }) => skipped === 'unavailable') ?? false
    this.#indexed = revision
    this.#indexedAt = performance.now()
  }

  doorsOf(caller: Caller): AccessPath[] {
    const { id, name } = this.#folder
    if (!mayAccess(caller, 'folder.read', name)) return []
    // A read-only session of the page may list a private folder, but not open its files.
    return [{ address: `folder:${name}`, place: { kind: 'folder', id, name }, hidesText: caller.right !== 'admin' }]
  }

  /** A paused folder is not scanned, and its files may still change. */
  async holds(item: Item, { size }: Details): Promise<boolean> {
    const facts = await this.#folder.stat(item.path)
    if (facts?.kind === item.kind && (item.kind !== 'file' || (facts.size === size && facts.time === item.time)))
      return true
    item.stamp = ''
    this.#staleHits += 1
    return false
  }

  #revision(): string {
    return `${this.#folder.revision()} ${this.shelf.losses} ${this.#staleHits}`
  }

  async #draftOf(path: string, stamp: string, work: Work): Promise<Draft | undefined> {
    const facts = await this.#folder.stat(path)
    if (facts === undefined) return undefined
    const { kind, time, size } = facts
    const label = path || this.#folder.name
    const draft = { group: GROUP, path, kind, time, stamp, name: label.split('/').at(-1)!, label, cid: null, size }
    if (kind === 'directory') return { ...draft, size: null }
    if (hasBinaryName(path)) return { ...draft, skipped: 'binary' }
    if (size > maxBytesOf(path, work)) return { ...draft, skipped: 'huge' }
    const bytes = await this.#folder.read(path, size).catch(() => undefined)
    return bytes === undefined ? { ...draft, skipped: 'unavailable' } : { ...draft, bytes }
  }
}
