/** Large files live in the browser's private file system, which a worker reads and writes in parts. */
import { CodedError, codeOf, messageOf } from '../../../../../../../protocols/shared/errors.ts'
import type { LightError } from '../../light/messages.ts'

/** TypeScript declares this only for workers, and cannot load the types of pages and of workers together. */
export interface OpenFile {
  read(into: Uint8Array, place: { at: number }): number
  write(bytes: Uint8Array, place: { at: number }): number
  truncate(size: number): void
  getSize(): number
  flush(): void
  close(): void
}

const full = (): CodedError => new CodedError('E_DISK_FULL', 'the storage of this browser is full')

export class Directory {
  readonly #name: string

  constructor(name: string) {
    this.#name = name
  }

  /** Creates the file if it is missing. Only one caller can have a file open. */
  async open(name: string): Promise<OpenFile> {
    const handle = await (await this.#handle()).getFileHandle(name, { create: true })
    return (handle as unknown as { createSyncAccessHandle(): Promise<OpenFile> }).createSyncAccessHandle()
  }

  /** A private window may refuse files, which a phone must learn before it uses up its code. */
  async requireWritable(): Promise<void> {
    const file = await this.open('trial').catch((cause: unknown) => {
      throw new CodedError('E_STORAGE_IO', 'this browser cannot store files', { cause })
    })
    file.close()
    await this.remove('trial')
  }

  async read(name: string): Promise<File | undefined> {
    const handle = await (await this.#handle()).getFileHandle(name).catch(() => undefined)
    return handle?.getFile()
  }

  async remove(name: string): Promise<void> {
    await (await this.#handle()).removeEntry(name).catch(() => undefined)
  }

  async names(): Promise<string[]> {
    const names: string[] = []
    for await (const name of ((await this.#handle()) as unknown as { keys(): AsyncIterable<string> }).keys())
      names.push(name)
    return names
  }

  async #handle(): Promise<FileSystemDirectoryHandle> {
    return (await navigator.storage.getDirectory()).getDirectoryHandle(this.#name, { create: true })
  }
}

/** The encrypted blocks of uploads. */
export const outgoing = new Directory('outgoing')
/** The files that were fetched, by their hashes. */
export const fetched = new Directory('fetched')

/** @throws {CodedError} E_DISK_FULL, because a browser may report a full disk as a short write */
export function writeAll(file: OpenFile, bytes: Uint8Array, at: number): void {
  if (file.write(bytes, { at }) !== bytes.length) throw full()
}

/** Turns an error into a message for the page. */
export function told(cause: unknown): LightError {
  const error = cause instanceof Error && cause.name === 'QuotaExceededError' ? full() : cause
  return { code: codeOf(error), message: messageOf(error), hint: error instanceof CodedError ? error.hint : undefined }
}
