/** Fetches files into the browser's storage, and keeps the chosen ones there. */
import { anySignal } from '../../../../../../../protocols/shared/any-signal.ts'
import { CodedError, codeOf } from '../../../../../../../protocols/shared/errors.ts'
import { sleep } from '../../../../../../../protocols/shared/pause.ts'
import { Semaphore } from '../../../../../../../protocols/shared/semaphore.ts'
import { readPieces } from '../../../../../files/folders/format/pieces.ts'
import { hashed } from '../../../../../files/folders/format/sealed.ts'
import { nameOf, parentOf } from '../../../../../files/folders/sync/tree.ts'
import type { OfflineFile, FolderPath } from '../messages.ts'
import { Records } from '../records.ts'
import { BackgroundTask } from './chore.ts'
import { fetched, told, writeAll } from './disk.ts'
import type { Home } from './home.ts'
import { descend } from './placing.ts'

/** A file that is not kept stays this long after its last use, so that the browser can save or play it. */
const LINGER_MS = 600_000
const ATTEMPTS = 4

const keptRecords = new Records<OfflineFile>('kept')
/** The time of the last use of each file that is whole and checked, by its hash. */
const uses = new Records<number>('fetched')

const keyOf = ({ folder, path }: FolderPath): string => `${folder} ${path}`

export class Downloads {
  /** The progress of each running fetch, by its hash. */
  readonly progress: Record<string, number> = {}
  /** Brings the kept files up to date. */
  readonly chore = new BackgroundTask()
  kept: OfflineFile[] = []
  /** The paths of changed files that did not fit, by their new hashes. They are tried again when the page starts. */
  readonly outdated = new Map<string, string>()
  readonly #running = new Map<string, { file: Promise<Blob>; cancel: AbortController }>()
  readonly #tidying = new Semaphore(1)
  readonly #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  async load(): Promise<void> {
    this.kept = await keptRecords.all()
    this.#onChange()
  }

  /** @throws {CodedError} E_FOLDER_INVALID if the content differs from the listing */
  fetch(home: Home, wanted: OfflineFile, stopped: AbortSignal): Promise<Blob> {
    const { hash } = wanted.entry
    if (!this.#running.has(hash)) {
      const cancel = new AbortController()
      const file = this.#get(home, wanted, anySignal([stopped, cancel.signal])).finally(() => {
        this.#running.delete(hash)
        delete this.progress[hash]
        this.#onChange()
      })
      this.#running.set(hash, { file, cancel })
    }
    return this.#running.get(hash)!.file
  }

  stop(hash: string): void {
    this.#running.get(hash)?.cancel.abort(new CodedError('E_ABORTED', 'cancelled'))
  }

  async keep(home: Home, file: OfflineFile, signal: AbortSignal): Promise<void> {
    await this.fetch(home, file, signal)
    await keptRecords.set(keyOf(file), file)
    await this.load()
  }

  async release(file: FolderPath): Promise<void> {
    const { entry } = (await keptRecords.get(keyOf(file))) ?? {}
    await keptRecords.delete(keyOf(file))
    this.outdated.clear()
    if (entry !== undefined) await uses.delete(entry.hash)
    await this.load()
    await this.tidy()
  }

  /** Fetches the kept files that have changed. One that was deleted from the folder stays on the phone. */
  async update(home: Home, signal: AbortSignal): Promise<void> {
    await this.tidy()
    for (const [, files] of Map.groupBy(this.kept, (file) => `${file.folder} ${parentOf(file.path)}`)) {
      const { folder, path } = files[0]!
      const opened = home.last(folder)
      if (opened === undefined) continue
      const directory = parentOf(path)
      const { rest, entries } = await descend(home.lister(opened, signal), opened.version.tree, directory)
      const byName = new Map(rest.length === 0 ? entries : [])
      for (const file of files) {
        const entry = byName.get(nameOf(file.path))
        if (entry?.kind !== 'file' || entry.isLink) continue
        if (entry.hash === file.entry.hash || this.outdated.has(entry.hash)) continue
        await this.#replace(home, { ...file, entry }, signal)
      }
    }
  }

  /** Erases the files that are neither kept nor in use. */
  tidy(): Promise<void> {
    return this.#tidying.run(async () => {
      const kept = new Set(this.kept.map(({ entry }) => entry.hash))
      for (const hash of await fetched.names()) {
        if (kept.has(hash) || this.#running.has(hash) || Date.now() - ((await uses.get(hash)) ?? 0) < LINGER_MS)
          continue
        await uses.delete(hash)
        await fetched.remove(hash)
      }
    })
  }

  async #replace(home: Home, file: OfflineFile, signal: AbortSignal): Promise<void> {
    try {
      await this.fetch(home, file, signal)
      if ((await keptRecords.get(keyOf(file))) !== undefined) await this.keep(home, file, signal)
    } catch (error) {
      // Another attempt would use mobile data for nothing.
      if (told(error).code !== 'E_DISK_FULL') throw error
      this.outdated.set(file.entry.hash, file.path)
      this.#onChange()
    }
  }

  async #get(home: Home, wanted: OfflineFile, signal: AbortSignal): Promise<Blob> {
    const { hash } = wanted.entry
    await this.tidy()
    const isWhole = this.kept.some(({ entry }) => entry.hash === hash) || (await uses.get(hash)) !== undefined
    const stored = isWhole ? await fetched.read(hash) : undefined
    if (stored?.size === wanted.entry.size) {
      await uses.set(hash, Date.now()).catch(() => undefined)
      return stored
    }
    await uses.delete(hash)
    await this.#write(home, wanted, signal).catch(async (error: unknown) => {
      await fetched.remove(hash)
      throw error
    })
    await uses.set(hash, Date.now())
    return (await fetched.read(hash))!
  }

  async #write(home: Home, wanted: OfflineFile, signal: AbortSignal): Promise<void> {
    const { hash, size } = wanted.entry
    this.#advance(hash, 0)
    const file = await fetched.open(hash)
    let [at, found] = [0, '']
    try {
      file.truncate(0)
      for await (const part of hashed(piecesOf(home, wanted, signal), (digest) => (found = digest))) {
        if (at + part.length > size) break
        writeAll(file, part, at)
        at += part.length
        this.#advance(hash, at / Math.max(1, size))
      }
      file.flush()
    } finally {
      file.close()
    }
    if (found !== hash) throw new CodedError('E_FOLDER_INVALID', 'the content of the file differs from its listing')
  }

  #advance(hash: string, share: number): void {
    this.progress[hash] = share
    this.#onChange()
  }
}

/** Continues after a broken connection with the piece that was missing. */
async function* piecesOf(home: Home, { folder, entry }: OfflineFile, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  let opened = await home.open(folder, signal)
  for (let [done, failures] = [0, 0]; done < entry.pieces.length;) {
    const attempt = new AbortController()
    try {
      if (failures > 0) opened = await home.open(folder, signal)
      const get = home.getter(opened, anySignal([signal, attempt.signal]))
      for await (const piece of readPieces(get, opened.keyring, entry.pieces.slice(done))) {
        ;[done, failures] = [done + 1, 0]
        yield piece
      }
    } catch (error) {
      if (++failures === ATTEMPTS || codeOf(error).startsWith('E_FOLDER_')) throw error
      await sleep(1000 * failures, signal)
    } finally {
      attempt.abort()
    }
  }
}
