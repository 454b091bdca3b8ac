import { createHash, hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import { KeyedLock } from '../../../../protocols/shared/keyed-lock.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { Disk } from './disk.ts'
import { corrupt } from './formats/header.ts'
import { chooseVariant } from './formats/variant.ts'
import { DEFAULT_HUB, Hub, RateLimited, type HubFile } from './hub.ts'
import type { Registry } from './registry.ts'
import type { pullModel } from './routes.ts'
import { nameFrom, type PullProgress } from './schemas.ts'
import type { Model, ModelFile } from './types.ts'

/** A download fails after this many attempts in a row that brought no byte. */
const MAX_ATTEMPTS = 3
const TASKS: Record<string, string> = {
  'text-generation': 'chat',
  'feature-extraction': 'embedding',
  'sentence-similarity': 'embedding',
}

type PullParams = ParamsOf<typeof pullModel>

interface Download {
  hub: Hub
  commit: string
  /** Holds what has been downloaded until the model is stored, so that a later pull can continue. */
  directory: string
  /** Is updated while the download runs. */
  progress: PullProgress
  signal: AbortSignal
}

/** Pulls models from a hub into the registry. */
export class Puller {
  readonly #registry: Registry
  readonly #disk: Disk
  readonly #lock = new KeyedLock()

  constructor(registry: Registry, disk: Disk) {
    this.#registry = registry
    this.#disk = disk
  }

  /** @returns the model, and the files for which the hub gave no hash */
  async pull(params: PullParams, progress: PullProgress, signal: AbortSignal) {
    const { source, keep, share, name = nameFrom(source) } = params
    await this.#registry.catalog.prepare(name)
    const readers = await this.#registry.catalog.readersOf(name, share)
    const hub = hubOf(params, progress)
    const info = await hub.info(params.revision, signal)
    if ((Boolean(info.gated) || info.private === true) && readers.length > 0 && params.confirm !== true)
      throw new CodedError(
        'E_MODEL_CONFIRM',
        `${source} is gated or private, and it would be shared with ${readers.join(', ')}`,
        {
          hint: 'if its terms allow that, confirm with --yes',
        },
      )
    const task = params.task ?? TASKS[info.pipeline_tag ?? ''] ?? info.pipeline_tag ?? undefined
    const paths = info.siblings.map(({ rfilename }) => rfilename)
    const files: HubFile[] = []
    for (const path of chooseVariant(paths, { file: params.file, task, where: source }))
      files.push(await hub.file(info, path, signal))
    const bytes = (progress.totalBytes = files.reduce((sum, { size }) => sum + size, 0))
    const licence = [info.cardData?.license].flat().find((one) => typeof one === 'string')
    const about = { task, source, revision: info.sha, licence }
    const directory = await this.#disk.path('downloads', hash('sha256', `${source}@${info.sha}`))
    const model = await this.#lock.run(directory, signal, async () => {
      const current = await this.#registry.find(name, signal).catch(() => undefined)
      const download = { hub, commit: info.sha, directory, progress, signal }
      const contents = files.map((file) => this.#fileOf(file, source, current, download))
      try {
        const added = await this.#registry.add({ name, files: contents, about, bytes, keep, share }, signal)
        await rm(directory, { recursive: true, force: true })
        return added
      } catch (error) {
        // Bytes that are wrong must not be resumed.
        if (/^E_MODEL_(CORRUPT|UNSAFE)$/.test(codeOf(error))) await rm(directory, { recursive: true, force: true })
        throw error
      }
    })
    return { ...model, unverified: files.filter((file) => !file.sha256 && !file.blobId).map(({ path }) => path) }
  }

  /** A file that the current version has is read from the cell instead of the hub. */
  #fileOf(file: HubFile, source: string, current: Model | undefined, download: Download): ModelFile {
    const { path, size } = file
    const { progress, commit, signal } = download
    const held = current?.manifest.files[path]
    const isSameCommit = current?.manifest.source === source && current.manifest.revision === commit
    const isHeld = held !== undefined && (held.sha256 === file.sha256 || isSameCommit)
    const read = () => (isHeld ? this.#registry.read(current!, path, signal) : resumed(file, download))
    async function* content(): AsyncIterable<Uint8Array> {
      const blob = file.blobId === undefined ? undefined : createHash('sha1').update(`blob ${size}\0`)
      progress.file = path
      for await (const chunk of read()) {
        blob?.update(chunk)
        progress.doneBytes += chunk.length
        yield chunk
      }
      if (blob?.digest('hex') !== file.blobId) throw corrupt(path, 'its hash is not the one that the hub states')
    }
    return { path, size, sha256: isHeld ? held.sha256 : file.sha256, content: content() }
  }
}

/** The node's own token goes only to the node's own hub. */
function hubOf({ source, endpoint, token }: PullParams, progress: PullProgress): Hub {
  const own = process.env['HF_ENDPOINT'] || DEFAULT_HUB
  const ownToken = endpoint === undefined || endpoint === own ? process.env['HF_TOKEN'] || undefined : undefined
  return new Hub(endpoint ?? own, token ?? ownToken, source, async (waitMs, signal) => {
    progress.waitMs = waitMs
    await sleep(waitMs, undefined, { signal }).catch(() => signal.throwIfAborted())
    delete progress.waitMs
  })
}

/** Yields what an earlier pull has downloaded, and then downloads the rest. */
async function* resumed({ path, size }: HubFile, download: Download): AsyncIterable<Uint8Array> {
  const { hub, commit, directory, progress, signal } = download
  await mkdir(directory, { recursive: true })
  const partial = join(directory, hash('sha256', path))
  const file = await open(partial, 'a')
  try {
    let offset = (await file.stat()).size
    progress.resumedBytes += offset
    yield* createReadStream(partial, { highWaterMark: 1_048_576 }) as AsyncIterable<Uint8Array>
    for (let attempt = 1; offset < size; attempt++) {
      try {
        for await (const chunk of hub.download(commit, path, offset, signal)) {
          await file.appendFile(chunk)
          offset += chunk.length
          attempt = 0
          yield chunk
        }
      } catch (error) {
        if (codeOf(error) !== 'E_HUB' || error instanceof RateLimited || attempt >= MAX_ATTEMPTS) throw error
      }
      if (attempt >= MAX_ATTEMPTS) return
      if (offset < size) await sleep(250 * attempt ** 2, undefined, { signal })
    }
  } finally {
    await file.close()
  }
}
