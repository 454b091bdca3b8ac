import { createReadStream, createWriteStream, existsSync } from 'node:fs'
import { mkdir, open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { measureDisk } from '../../../base/system/disk-space.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { humanSize } from '../../../base/cli/text.ts'
import { ensureDirectory, syncDirectory } from '../../../base/storage/files.ts'
import { storageError } from '../../../base/storage/storage-error.ts'
import { extractTar } from '../../../files/content/index.ts'
import { KeptMetadata } from './kept-metadata.ts'
import { PROGRAM_BIN, releasePath } from './launch-state.ts'
import { updatePath } from './places.ts'
import { refusal } from './refusal.ts'
import type { ReadRelease, Verified, VerifyInit } from './verify.ts'
import type { Anchor } from './view.ts'
import { FLUSH_FLAGS, rename } from '../../../base/system/files.ts'

/** The target that holds the program with its libraries, for every system. */
export const PROGRAM_TARGET = 'kairos.tar.gz'
/** Syncs run in the pool of threads that the node's databases need as well. */
const SYNCS_AT_ONCE = 2
/** All members unpack at the same time, so a release that filled their disks would stop the whole cell. */
const RESERVE_BYTES = 256 * 2 ** 20
/** An archive may grow to this many times its size, plus the allowance. The program grows about four times. */
const MAX_GROWTH = 10
const ALLOWANCE_BYTES = 4 * 2 ** 20

export interface StageRequest {
  cid: string
  read: ReadRelease
  anchor: Anchor
  /** The target of an appliance; undefined for the program. */
  image: string | undefined
  /** Throws to refuse the verified version, before anything is unpacked. */
  accept(version: string, expiresMs: number): void
  now?: VerifyInit['now']
  signal: AbortSignal
}

/** The releases in a node's directory. */
export class Releases {
  readonly #root: string
  readonly #turns = new Semaphore(1)

  constructor(root: string) {
    this.#root = root
  }

  /** Verifies a release, and puts it beside the running one. @returns its version */
  stage(request: StageRequest): Promise<string> {
    const { cid, read, image, anchor, now } = request
    const place = releasePath(this.#root, cid)
    // A release that is unpacked here has been compared before. A later one must not halt its rollout.
    const init = { read, anchor, now, target: image ?? PROGRAM_TARGET, mayBeEarlier: existsSync(place) }
    return this.#verify(init, async (verified, scratch) => {
      request.accept(verified.version, verified.expiresMs)
      if (!existsSync(place)) await this.#place(await unpack(verified, scratch, request), place)
    })
  }

  /** Keeps the roots of a release that follow from the trusted one, also if it then throws. It installs nothing. */
  async followRoots(read: ReadRelease, anchor: Anchor): Promise<void> {
    await this.#verify({ read, anchor, target: PROGRAM_TARGET, mayBeEarlier: true }, async () => {})
  }

  /** Whatever TUF has verified is kept, even if the release is then refused. */
  #verify(
    init: Omit<VerifyInit, 'kept' | 'metadataDir'>,
    use: (verified: Verified, scratch: string) => Promise<void>,
  ): Promise<string> {
    return this.#turns.run(async () => {
      const scratch = updatePath(this.#root, 'incoming')
      const [kept, metadataDir] = [new KeptMetadata(this.#root, init.anchor), join(scratch, 'metadata')]
      try {
        await rm(scratch, { recursive: true, force: true })
        await ensureDirectory(scratch)
        await mkdir(metadataDir)
        const { verifyRelease } = await import('./verify.ts')
        const verified = await verifyRelease({ ...init, kept, metadataDir }).finally(() =>
          kept.advance(metadataDir, init.mayBeEarlier),
        )
        await use(verified, scratch)
        await kept.keep(metadataDir, init.mayBeEarlier)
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
  const maxBytes = image === undefined ? verified.length * MAX_GROWTH + ALLOWANCE_BYTES : 0
  await requireRoom(scratch, verified.length + maxBytes)
  if (image !== undefined) await mkdir(unpacked)
  await pipeline(verified.content(), createWriteStream(file), { signal })
  if (image !== undefined) return unpacked
  const archive = createGunzip()
  // A failure also destroys the archive, and so reaches its reader.
  pipeline(createReadStream(file), archive, { signal }).catch(() => undefined)
  await extractTar(atMost(archive, maxBytes), unpacked)
    .catch((error: unknown) => {
      const isBroken = /^(Z_.*|E_TAR|E_PATH_UNSAFE|EEXIST|ENOENT|ENOTDIR)$/.test(codeOf(error))
      throw isBroken ? refusal(`${PROGRAM_TARGET} cannot be unpacked: ${messageOf(error)}`) : error
    })
    .finally(() => archive.destroy())
  if (!existsSync(join(unpacked, PROGRAM_BIN))) throw refusal(`${PROGRAM_TARGET} has no ${PROGRAM_BIN}`)
  return unpacked
}

async function requireRoom(directory: string, bytes: number): Promise<void> {
  const [free, needed] = [(await measureDisk(directory)).free, bytes + RESERVE_BYTES]
  if (free < needed)
    throw new CodedError(
      'E_UPDATE_SPACE',
      `the release needs ${humanSize(needed)}, but only ${humanSize(free)} are free`,
      {
        hint: 'make room on the disk of the node’s directory',
      },
    )
}

async function* atMost(chunks: AsyncIterable<Uint8Array>, maxBytes: number): AsyncIterable<Uint8Array> {
  let left = maxBytes
  for await (const chunk of chunks) {
    left -= chunk.length
    if (left < 0) throw refusal(`${PROGRAM_TARGET} unpacks to more than ${humanSize(maxBytes)}`)
    yield chunk
  }
}

/** After a power cut, the node must find the program that it has confirmed. */
async function syncTree(directory: string): Promise<void> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true })
  const work = async (): Promise<void> => {
    for (let entry = entries.pop(); entry !== undefined; entry = entries.pop()) {
      const path = join(entry.parentPath, entry.name)
      if (entry.isDirectory()) await syncDirectory(path)
      if (!entry.isFile()) continue
      const handle = await open(path, FLUSH_FLAGS)
      await handle.sync().finally(() => handle.close())
    }
  }
  await Promise.all(Array.from({ length: SYNCS_AT_ONCE }, work))
  await syncDirectory(directory)
}
