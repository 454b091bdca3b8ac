import { createReadStream, createWriteStream, existsSync } from 'node:fs'
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import { ensureDirectory, syncDirectory, writeFileDurable } from '../../base/storage/files.ts'
import { storageError } from '../../base/storage/storage-error.ts'
import { extractTar } from '../../files/content/index.ts'
import { readJson, writeJson } from './json-file.ts'
import { PROGRAM_BIN, releasePath } from './launch-state.ts'
import { updatePath } from './places.ts'
import { refusal } from './refusal.ts'
import type { ReadRelease, Verified } from './verify.ts'
import { anchor as anchorSchema, type Anchor } from './view.ts'

/** The target that holds the program with its libraries, for every system. */
export const PROGRAM_TARGET = 'kairos.tar.gz'
/** Syncs run in the pool of threads that the node's databases need as well. */
const SYNCS_AT_ONCE = 2

export interface StageRequest {
  cid: string
  read: ReadRelease
  /** The root of trust that the cell has agreed on. */
  anchor: Anchor | undefined
  /** The target of an appliance; undefined for the program. */
  image: string | undefined
  /** Throws to refuse the verified version, before anything is written. */
  accept(version: string): void
  signal: AbortSignal
}

/** The releases in a node's directory, and the root of trust that they must verify against. */
export class Releases {
  readonly #root: string
  readonly #turns = new Semaphore(1)

  constructor(root: string) {
    this.#root = root
  }

  anchor(): Promise<Anchor | undefined> {
    return readJson(updatePath(this.#root, 'trust.json'), anchorSchema)
  }

  trust(anchor: Anchor): Promise<void> {
    return writeJson(updatePath(this.#root, 'trust.json'), anchor)
  }

  /**
   * A node adopts the first root that its cell agrees on. Only its own owner can replace that root, so whoever takes over
   * one member cannot make the others run a program.
   *
   * @throws {CodedError} E_UPDATE_UNTRUSTED
   */
  async adopt(agreed: Anchor | undefined): Promise<Anchor> {
    if (agreed === undefined)
      throw new CodedError('E_UPDATE_UNTRUSTED', 'no root of trust has been chosen', {
        hint: 'run `kairos update trust root.json` first',
      })
    const own = await this.anchor()
    if (own === undefined) await this.trust(agreed)
    else if (own.digest !== agreed.digest)
      throw new CodedError('E_UPDATE_UNTRUSTED', 'this node has another root of trust than its cell', {
        hint: 'run `kairos update trust root.json` on this node',
      })
    return agreed
  }

  /** Verifies a release, and puts it beside the running one. @returns its version */
  stage(request: StageRequest): Promise<string> {
    return this.#turns.run(async () => {
      const { cid, read, image } = request
      const anchor = await this.adopt(request.anchor)
      const [scratch, place] = [updatePath(this.#root, 'incoming'), releasePath(this.#root, cid)]
      const rootFile = updatePath(this.#root, `root-${anchor.digest.slice(0, 16)}.json`)
      try {
        await rm(scratch, { recursive: true, force: true })
        await ensureDirectory(scratch)
        const { verifyRelease } = await import('./verify.ts')
        const verified = await verifyRelease({ read, anchor, rootFile, scratch, target: image ?? PROGRAM_TARGET })
        request.accept(verified.version)
        if (!existsSync(place)) await this.#place(await unpack(verified, scratch, request), place)
        await writeFileDurable(rootFile, verified.root)
        return verified.version
      } catch (error) {
        throw (error as NodeJS.ErrnoException).syscall === undefined ? error : storageError(error, scratch)
      } finally {
        await rm(scratch, { recursive: true, force: true })
      }
    })
  }

  /** Removes all releases but those that `kept` names. */
  prune(kept: () => (string | undefined)[]): Promise<void> {
    return this.#turns.run(async () => {
      const scratch = updatePath(this.#root, 'incoming')
      for (const cid of await readdir(releasePath(this.#root, '')).catch(() => [])) {
        if (kept().includes(cid)) continue
        // A release is whole or absent, also after a crash.
        await rm(scratch, { recursive: true, force: true })
        await rename(releasePath(this.#root, cid), scratch)
        await rm(scratch, { recursive: true, force: true })
      }
    })
  }

  async #place(unpacked: string, place: string): Promise<void> {
    const releases = releasePath(this.#root, '')
    await syncTree(unpacked)
    await ensureDirectory(releases)
    await rename(unpacked, place)
    await syncDirectory(releases)
  }
}

/** Nothing is unpacked before the whole file has matched its signed hash. */
async function unpack(verified: Verified, scratch: string, { image, signal }: StageRequest): Promise<string> {
  const unpacked = join(scratch, 'release')
  const file = image === undefined ? join(scratch, PROGRAM_TARGET) : join(unpacked, image)
  if (image !== undefined) await mkdir(unpacked)
  await pipeline(verified.content(), createWriteStream(file), { signal })
  if (image !== undefined) return unpacked
  const archive = createGunzip()
  // A failure also destroys the archive, and so reaches its reader.
  pipeline(createReadStream(file), archive, { signal }).catch(() => undefined)
  await extractTar(archive, unpacked)
    .catch((error: unknown) => {
      const isBroken = /^(Z_|E_TAR$)/.test(codeOf(error))
      throw isBroken ? refusal(`${PROGRAM_TARGET} cannot be unpacked: ${messageOf(error)}`) : error
    })
    .finally(() => archive.destroy())
  if (!existsSync(join(unpacked, PROGRAM_BIN))) throw refusal(`${PROGRAM_TARGET} has no ${PROGRAM_BIN}`)
  return unpacked
}

/** After a power cut, the node must find the program that it has confirmed. */
async function syncTree(directory: string): Promise<void> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true })
  const work = async (): Promise<void> => {
    for (let entry = entries.pop(); entry !== undefined; entry = entries.pop()) {
      const path = join(entry.parentPath, entry.name)
      if (entry.isDirectory()) await syncDirectory(path)
      if (!entry.isFile()) continue
      const handle = await open(path, process.platform === 'win32' ? 'r+' : 'r')
      await handle.sync().finally(() => handle.close())
    }
  }
  await Promise.all(Array.from({ length: SYNCS_AT_ONCE }, work))
  await syncDirectory(directory)
}
