import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import { humanSize } from '../../../base/cli/text.ts'
import { countBuffers } from '../../../base/host/heap.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { ownWork } from '../../../base/http/caller.ts'
import { directorySize } from '../../../base/storage/directory-size.ts'
import { corrupt } from './formats/header.ts'
import { sizeOf } from './manifest.ts'
import type { Model } from './types.ts'

const DOWNLOAD_KEPT_MS = 7 * 86_400_000

/** A model's files on disk. They stay there at least until `release` is called. */
export interface Copy {
  directory: string
  release(): void
}

/** The files that lie beside the block store: copies that engines read, unfinished downloads, and temporary files. */
export class Disk {
  readonly #node: NodeContext
  readonly #root: string
  readonly #users = new Map<string, number>()
  readonly #lock = new KeyedLock()
  #isMarked = false

  constructor(node: NodeContext) {
    this.#node = node
    this.#root = `${node.paths.blocks}-models`
  }

  /** Names a place for files. From now on the node loads this feature at its start, so that old files are removed. */
  async path(kind: 'copies' | 'downloads' | 'temporary', name: string): Promise<string> {
    if (!this.#isMarked) await this.#node.store('models').put('has-files', Uint8Array.of(1))
    this.#isMarked = true
    return join(this.#root, kind, name)
  }

  /** Removes what a crash has left. */
  clean(): Promise<void> {
    return rm(join(this.#root, 'temporary'), { recursive: true, force: true })
  }

  copiedBytes(): Promise<number> {
    return directorySize(join(this.#root, 'copies')).catch(() => 0)
  }

  /** Makes sure that the quota has room, if necessary by removing copies that are not in use. @throws {CodedError} E_QUOTA */
  async reserve(bytes: number, what: string): Promise<void> {
    const free = async () => Math.max(0, (await this.#node.content.space()).freeBytes - (await this.copiedBytes()))
    for (const cid of await this.#list('copies')) if ((await free()) < bytes) await this.#removeCopy(cid)
    const freeBytes = await free()
    if (freeBytes >= bytes) return
    throw new CodedError('E_QUOTA', `${what} does not fit: the quota and the disk leave only ${humanSize(freeBytes)}`, {
      hint: 'raise content.quota_bytes, or remove pins or models',
    })
  }

  /** Writes the files of a model, or checks those that are there against their hashes. */
  async copy(model: Model, signal: AbortSignal): Promise<Copy> {
    const { name, cid, manifest } = model
    const directory = await this.path('copies', cid)
    const use = (step: number): void => {
      const users = (this.#users.get(cid) ?? 0) + step
      if (users === 0) this.#users.delete(cid)
      else this.#users.set(cid, users)
    }
    use(1)
    try {
      await this.#lock.run(cid, signal, async () => {
        const missing = sizeOf(manifest) - (await directorySize(directory).catch(() => 0))
        await this.reserve(missing, `the engine's copy of ${name} (${humanSize(sizeOf(manifest))})`)
        for (const path of Object.keys(manifest.files)) await this.#write(model, path, directory, signal)
      })
    } catch (error) {
      use(-1)
      throw error
    }
    return { directory, release: () => use(-1) }
  }

  /** Removes the copies of versions that are no longer pinned, and downloads that nobody has continued for a week. */
  async sweep(isPinned: (cid: string) => boolean): Promise<void> {
    for (const cid of await this.#list('copies')) if (!isPinned(cid)) await this.#removeCopy(cid)
    for (const name of await this.#list('downloads')) {
      const directory = join(this.#root, 'downloads', name)
      const paths = [directory, ...(await readdir(directory)).map((file) => join(directory, file))]
      const times = await Promise.all(paths.map(async (path) => (await stat(path)).mtimeMs))
      if (Math.max(...times) < this.#node.clock.cutoff(DOWNLOAD_KEPT_MS)) await rm(directory, { recursive: true })
    }
  }

  async #write({ cid, manifest }: Model, path: string, directory: string, signal: AbortSignal): Promise<void> {
    const [file, { size, sha256 }] = [join(directory, path), manifest.files[path]!]
    if ((await hashOf(file, signal).catch(() => undefined)) === sha256) return
    await mkdir(dirname(file), { recursive: true, mode: 0o700 })
    await rm(file, { force: true })
    await writeFile(file, this.#node.content.cat(`${cid}/${path}`, { length: size }, ownWork(signal)), { signal })
    if ((await hashOf(file, signal)) !== sha256) throw corrupt(path, 'its SHA-256 is not the one in model.json')
  }

  async #removeCopy(cid: string): Promise<void> {
    if (this.#users.has(cid)) return
    await this.#lock.run(cid, undefined, () => rm(join(this.#root, 'copies', cid), { recursive: true, force: true }))
  }

  #list(kind: string): Promise<string[]> {
    return readdir(join(this.#root, kind)).catch(() => [])
  }
}

async function hashOf(file: string, signal: AbortSignal): Promise<string> {
  const hash = createHash('sha256')
  for await (const chunk of createReadStream(file, { signal, highWaterMark: 1_048_576 }) as AsyncIterable<Buffer>) {
    hash.update(chunk)
    countBuffers(chunk.length)
  }
  return hash.digest('hex')
}
