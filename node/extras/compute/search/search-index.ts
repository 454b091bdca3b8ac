import { readdir, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { rest } from '../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { unlessAborted } from '../../../../protocols/shared/unless-aborted.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { ScheduledTasks } from '../../../base/host/scheduler.ts'
import { hasStoredState } from '../../../base/host/stored-state.ts'
import { OWNER_FILE } from '../../../base/storage/store-marks.ts'
import { directorySize } from '../../../base/storage/directory-size.ts'
import { folders, type FolderContents } from '../../files/folders/index.ts'
import type { SearchConfig } from './config.ts'
import { DocumentReader } from './documents/reader.ts'
import { Indexer, type Shared } from './indexer.ts'
import { Meaning } from './meaning.ts'
import { Pace } from './pace.ts'
import { Catalog } from './sources/catalog.ts'
import { FolderSource } from './sources/folder.ts'
import { JournalSource } from './sources/journal.ts'
import { PinSource } from './sources/pins.ts'
import { Shelf } from './store/shelf.ts'

const LOOK_EVERY_MS = 30_000
/** A search waits for work that is younger than this, so that new content is found but a long build delays nobody. */
const TIMEOUT_MS = 3000
/** The columns leave the memory when nobody has searched for this long. */
const UNUSED_MS = 600_000
const NAME = 'search'

/** Deletes the index on the disk. The part of a private folder lies in the folder's own state. @returns its size */
export async function eraseIndex({ paths: { root } }: NodeContext): Promise<number> {
  const ids = await readdir(join(root, 'folders')).catch(() => [])
  let bytes = 0
  for (const directory of [join(root, NAME), ...ids.map((id) => join(root, 'folders', id, NAME))]) {
    bytes += await directorySize(directory)
    // The directory may be a mount point or a link, which must stay with its mark.
    for (const name of await readdir(directory).catch(() => []))
      if (name !== OWNER_FILE) await rm(join(directory, name), { recursive: true, force: true })
    await rmdir(directory).catch(() => undefined)
  }
  return bytes
}

/** All sources of this node, and the work that keeps their shelves up to date. */
export class SearchIndex {
  readonly meaning: Meaning
  /** Searches run one at a time, which bounds their memory. */
  readonly lock = new Semaphore(1)
  readonly #node: NodeContext
  readonly #shared: Shared
  readonly #fixed: Indexer[]
  readonly #folders = new Map<FolderContents, Indexer>()
  readonly #stop = new AbortController()
  readonly #task: ScheduledTasks
  #searchedAt = 0

  constructor(node: NodeContext, config: SearchConfig) {
    const catalog = new Catalog(node, config.max_passages)
    const shelfAt = (name: string): Shelf => new Shelf(join(node.paths.root, NAME, name), this.lock)
    const pins = new PinSource(node, shelfAt('pins'), catalog, config.fetch)
    const room = (): number =>
      [...this.#folders.values()].reduce((left, { source }) => left - source.shelf.slots, config.max_passages) -
      pins.shelf.slots
    this.#node = node
    this.meaning = new Meaning(node, catalog, config.model)
    const { max_file_bytes: maxFileBytes, max_document_bytes: maxDocumentBytes } = config
    const reading = { maxFileBytes, maxDocumentBytes, documents: new DocumentReader({ maxChars: maxFileBytes }) }
    this.#shared = { pace: new Pace(), meaning: this.meaning, engine: new Semaphore(1), room, ...reading }
    this.#fixed = [pins, new JournalSource(node, shelfAt('journal'))].map((source) => new Indexer(source, this.#shared))
    void catalog.follow(this.#stop.signal)
    const task = { name: 'search index', everyMs: LOOK_EVERY_MS, delayMs: LOOK_EVERY_MS }
    this.#task = node.scheduler.schedule([{ ...task, run: () => this.#tend() }])
  }

  get indexers(): Indexer[] {
    return [...this.#fixed, ...this.#folders.values()]
  }

  get stopped(): AbortSignal {
    return this.#stop.signal
  }

  /** Reads the headers of all segments. */
  async open(): Promise<void> {
    await this.#findFolders()
    await Promise.allSettled(this.indexers.map(({ source }) => source.shelf.open()))
  }

  /** Brings the index up to date for a search. Unless `wait` is set, it returns after a few seconds at the latest. */
  async prepare(wait: boolean, signal: AbortSignal): Promise<void> {
    this.#searchedAt = performance.now()
    await this.open()
    const done = new AbortController()
    const ended = anySignal([signal, done.signal])
    const after = (ms: number): Promise<void> => (wait ? new Promise(() => {}) : rest(Math.max(0, ms), ended))
    const settle = async (): Promise<void> => {
      await this.#look(wait ? 'wait' : 'search')
      for (const stage of this.indexers.flatMap(({ stages }) => stages))
        await Promise.race([stage.ended, after(stage.begunAt + TIMEOUT_MS - performance.now())])
    }
    await this.#shared.pace
      .hurrying(() => unlessAborted(Promise.race([settle(), after(TIMEOUT_MS)]), signal))
      .finally(() => done.abort())
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all([...this.indexers.map((indexer) => indexer.stop()), this.#task.stop()])
    await this.#shared.documents.stop()
    await this.lock.settled()
  }

  async #tend(): Promise<void> {
    await this.open()
    await unlessAborted(this.#look('timer'), this.stopped)
    if (performance.now() - this.#searchedAt < UNUSED_MS) return
    for (const { source } of this.indexers) for (const segment of source.shelf.segments) segment.release()
  }

  async #look(occasion: 'timer' | 'search' | 'wait'): Promise<void> {
    const { indexers } = this
    await Promise.all(indexers.map((indexer) => indexer.look(occasion).then(() => indexer.wake())))
    await this.meaning.look(this.stopped)
    for (const indexer of indexers) indexer.wake()
  }

  async #findFolders(): Promise<void> {
    if (!(await hasStoredState(this.#node, 'folder-devices'))) return
    for (const folder of (await this.#node.load(folders)).contents()) {
      if (this.#folders.has(folder) || this.stopped.aborted) continue
      const shelf = new Shelf(join(folder.stateDirectory, NAME), this.lock)
      const indexer = new Indexer(new FolderSource(folder, shelf), this.#shared)
      this.#folders.set(folder, indexer)
      folder.beforeStop(async () => {
        this.#folders.delete(folder)
        await indexer.stop()
        await this.lock.settled()
      })
    }
  }
}
