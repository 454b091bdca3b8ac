import { realpath } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { readUpTo } from '../../../../../protocols/shared/read-bytes.ts'
import { realDisk } from '../sync/disk.ts'
import type { FolderSync, KnownFile } from '../sync/ports.ts'

/** Lets another feature of this device read the files of a folder. Nothing that it reads may leave the device. */
export class FolderContents {
  readonly id: string
  readonly name: string
  /** What is kept here stays out of backups, and is erased with the folder. */
  readonly stateDirectory: string
  readonly #directory: string
  readonly #sync: FolderSync
  readonly #beforeStop: (() => Promise<void>)[] = []
  #changes = 0
  #changedAt = performance.now()

  constructor(folder: { id: string; name: string; directory: string }, stateDirectory: string, sync: FolderSync) {
    this.id = folder.id
    this.name = folder.name
    this.stateDirectory = stateDirectory
    this.#directory = folder.directory
    this.#sync = sync
  }

  /** It changes when the entries may have changed. */
  revision(): string {
    const { files, bytes, version } = this.#sync.status()
    return `${this.#changes} ${files} ${bytes} ${version}`
  }

  /** It is infinite while the folder is not syncing. */
  syncingForMs(): number {
    return this.#sync.status().state === 'syncing' ? performance.now() - this.#changedAt : Infinity
  }

  async scan(): Promise<void> {
    await this.#sync.syncNow({ mayDelay: true })
    this.#changes += 1
  }

  /** Waits for the round that is due, without scanning the whole folder. */
  settle(): Promise<void> {
    return this.#sync.settle()
  }

  entries(): Map<string, KnownFile | null> {
    return this.#sync.paths()
  }

  /** @returns undefined if no file or directory is there, or if the way to it leads through a link */
  async stat(path: string): Promise<{ kind: 'file' | 'directory'; size: number; time: number } | undefined> {
    const facts = await this.#locate(path)
      .then(realDisk.stat, () => undefined)
      .catch(() => undefined)
    if (facts?.kind !== 'file' && facts?.kind !== 'directory') return undefined
    return { kind: facts.kind, size: facts.size, time: Math.max(0, Math.floor(facts.mtimeMs)) }
  }

  /** Reads the first `size` bytes of a file. */
  async read(path: string, size: number): Promise<Buffer> {
    return (await readUpTo(realDisk.read(await this.#locate(path), size), size)).subarray(0, size)
  }

  /** The folder waits for the listener before it stops and, if it is removed, before it erases its state. */
  beforeStop(listener: () => Promise<void>): void {
    this.#beforeStop.push(listener)
  }

  noteChange(): void {
    this.#changes += 1
    this.#changedAt = performance.now()
  }

  async stop(): Promise<void> {
    await Promise.all(this.#beforeStop.splice(0).map((listener) => listener()))
  }

  async #locate(path: string): Promise<string> {
    const file = join(await realpath(this.#directory), path)
    if ((await realpath(dirname(file))) !== dirname(file)) throw new Error('the path leads through a link')
    return file
  }
}
