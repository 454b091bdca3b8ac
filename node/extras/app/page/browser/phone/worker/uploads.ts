/** The queue of uploads. A file leaves it only when the home cell has committed it, or when the person gives it up. */
import { anySignal } from '../../../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../../../protocols/shared/errors.ts'
import { readPieces } from '../../../../../files/folders/format/pieces.ts'
import { Tree } from '../../../../../files/folders/format/tree.ts'
import type { FolderPath, UploadRow } from '../messages.ts'
import { enqueue, queue, type Queued } from '../records.ts'
import { outgoing, told } from './disk.ts'
import type { Home } from './home.ts'
import { refuseIgnored } from './ignored.ts'
import { placeFor } from './placing.ts'
import { dropSpool, Spool } from './spool.ts'

/** Somebody must act on these. After any other failure the upload is repeated. */
const LASTING = /^E_(DISK_FULL|QUOTA|FORBIDDEN|FOLDER_(DENIED|UNKNOWN|LIMIT|KEY|IGNORED))$/

interface Upload {
  queued: Queued
  row: UploadRow
  cancel: AbortController
}

export class Uploads {
  readonly #all = new Map<string, Upload>()
  readonly #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  get rows(): UploadRow[] {
    return Array.from(this.#all.values(), ({ row }) => row)
  }

  async load(): Promise<void> {
    this.#all.clear()
    for (const queued of await queue.all()) this.#list(queued)
    for (const id of await outgoing.names()) if (!this.#all.has(id)) await dropSpool(id)
  }

  async add(file: File, directory: FolderPath): Promise<void> {
    this.#list(await enqueue(file, directory))
  }

  async placeShared(directory: FolderPath): Promise<void> {
    for (const { queued } of this.#all.values()) {
      if (queued.directory !== undefined) continue
      await queue.set(queued.id, { ...queued, directory })
      // The browser has stored the content anew, and may drop the copy that the old record had.
      this.#list((await queue.get(queued.id))!)
    }
  }

  retry(id: string): void {
    const upload = this.#all.get(id)
    if (upload?.row.step === 'failed') this.#list(upload.queued)
  }

  /** Queues the uploads again that were refused before a folder was shared with this phone. */
  retryDenied(): void {
    for (const { id, problem } of this.rows)
      if (/^E_(FOLDER_DENIED|FORBIDDEN)$/.test(problem?.code ?? '')) this.retry(id)
  }

  async discard(id: string): Promise<void> {
    this.#all.get(id)?.cancel.abort()
    await queue.delete(id)
    this.#all.delete(id)
    await dropSpool(id)
  }

  /** Sends the files that wait. @throws if one of them must be repeated, after the others have had their turn */
  async sendAll(home: Home, stopped: AbortSignal): Promise<void> {
    const failures: unknown[] = []
    for (const upload of this.#all.values()) {
      if (upload.row.step !== 'waiting') continue
      const { id } = upload.queued
      try {
        const savedAs = await this.#send(upload, home, anySignal([stopped, upload.cancel.signal]))
        await queue.delete(id)
        this.#show(upload, { step: 'done', savedAs })
      } catch (error) {
        const problem = told(error)
        const isLasting = LASTING.test(problem.code) || (error as Error).name === 'NotReadableError'
        this.#show(upload, { step: isLasting ? 'failed' : 'waiting', problem })
        if (stopped.aborted || problem.code === 'E_PEER_UNREACHABLE') throw error
        if (!isLasting && !upload.cancel.signal.aborted) {
          failures.push(error)
          continue
        }
      }
      await dropSpool(id)
    }
    if (failures.length > 0) throw failures[0]
  }

  /** @returns the path at which the folder's head has the file */
  async #send(upload: Upload, home: Home, signal: AbortSignal): Promise<string> {
    const { folder, path: directory } = upload.queued.directory!
    // The stored copy still has the content when the original has been changed or deleted.
    const queued = (await queue.get(upload.queued.id)) ?? upload.queued
    const spool = await Spool.open(queued)
    spool.onServed = (progress) => this.#show(upload, { step: 'sending', progress })
    try {
      for (;;) {
        const { keyring } = await home.open(folder, signal)
        const entry = await spool.seal(
          keyring,
          (progress) => this.#show(upload, { step: 'encrypting', progress }),
          signal,
        )
        // Encrypting takes time, in which other devices may have committed or been removed.
        const opened = await home.open(folder, signal)
        if (opened.keyring.identities.length !== keyring.identities.length) continue
        const list = home.lister(opened, signal)
        const wanted = { directory, name: queued.file.name, hash: entry.hash }
        const { path, isThere } = await placeFor(list, opened.version.tree, wanted)
        const get = home.getter(opened, signal)
        await refuseIgnored(path, await list(opened.version.tree), ({ pieces }) => readPieces(get, keyring, pieces))
        if (isThere) return path
        if (entry.size > opened.freeBytes) throw new CodedError('E_QUOTA', 'the home cell has no room for the file')
        this.#show(upload, { step: 'sending', progress: 0 })
        const change = (tree: Tree) => tree.change(opened.version.tree, [{ path, entry }])
        if (await home.commit(opened, spool, (blocks) => change(new Tree(blocks, keyring)), signal)) return path
      }
    } finally {
      spool.close()
    }
  }

  #list(queued: Queued): void {
    const { id, file, directory } = queued
    const step = directory === undefined ? 'shared' : 'waiting'
    const row: UploadRow = { id, name: file.name, size: file.size, step, progress: 0 }
    this.#all.set(id, { queued, row, cancel: new AbortController() })
    this.#onChange()
  }

  #show(upload: Upload, change: Partial<UploadRow>): void {
    const { problem: _, ...row } = upload.row
    upload.row = { ...row, ...change }
    this.#onChange()
  }
}
