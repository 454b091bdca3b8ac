import { createHash } from 'node:crypto'
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Updater, type Fetcher, type TargetFile } from 'tuf-js'
import { DownloadHTTPError } from 'tuf-js/dist/error.js'
import { codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { isMissing } from '../../base/storage/storage-error.ts'
import { refusal } from './refusal.ts'
import { readRoot } from './root.ts'
import { VERSION } from './versions.ts'
import type { Anchor } from './view.ts'

/** The library wants a URL. Its path is one in the release. */
const METADATA_URL = 'release:/metadata'
const MAX_ROOT_BYTES = 512_000
const NOT_IN_RELEASE = /^E_(PATH_NOT_FOUND|IS_DIRECTORY|NOT_UNIXFS|CONTENT_MALFORMED)$/

/** Reads a file of a release, by its path below the release's CID. */
export type ReadRelease = (path: string) => AsyncIterable<Uint8Array>

export interface Verified {
  version: string
  /** The newest root, which the release may have replaced. */
  root: Buffer
  /** The signed size of the target in bytes. */
  length: number
  /** Yields the bytes of the target, and throws at their end if they are not those that were signed. */
  content(): AsyncIterable<Uint8Array>
}

export interface VerifyInit {
  read: ReadRelease
  anchor: Anchor
  /** The newest root that this node has accepted, if the file exists. */
  rootFile: string
  /** An empty directory. The metadata go here, so that a refused release changes nothing. */
  scratch: string
  target: string
}

/** Verifies the metadata of a release with TUF. @throws {CodedError} E_UPDATE_RELEASE, or why the content cannot be read */
export async function verifyRelease({ read, anchor, rootFile, scratch, target }: VerifyInit): Promise<Verified> {
  const metadataDir = join(scratch, 'metadata')
  const fetcher = new BlockFetcher(read)
  await mkdir(metadataDir)
  const trusted = join(metadataDir, 'root.json')
  let info: TargetFile | undefined
  try {
    await copyFile(rootFile, trusted).catch(async (error: unknown) => {
      if (!isMissing(error)) throw error
      await writeFile(trusted, await chosenRoot(fetcher, anchor))
    })
    info = await new Updater({ metadataDir, metadataBaseUrl: METADATA_URL, fetcher }).getTargetInfo(target)
  } catch (error) {
    if (fetcher.failure !== undefined || (error as NodeJS.ErrnoException).syscall !== undefined)
      throw fetcher.failure ?? error
    throw refusal(reasonOf(error, fetcher.missing))
  }
  if (info === undefined) throw refusal(`it has no ${target}, which this node needs`)
  const { version } = info.custom
  if (typeof version !== 'string' || !VERSION.test(version)) throw refusal(`${target} has no valid version`)
  const root = await readFile(trusted)
  const prefix = readRoot(root.toString()).root.consistentSnapshot ? `${Object.values(info.hashes)[0]}.` : ''
  return { version, root, length: info.length, content: () => checked(read(`targets/${prefix}${target}`), info) }
}

async function chosenRoot(fetcher: BlockFetcher, anchor: Anchor): Promise<Buffer> {
  const bytes = await fetcher.downloadBytes(`${METADATA_URL}/${anchor.version}.root.json`, MAX_ROOT_BYTES)
  if (readRoot(bytes.toString()).anchor.digest !== anchor.digest) throw new Error('it belongs to another root of trust')
  return bytes
}

/** The library passes most of its errors on as text, so their classes do not tell them apart. */
function reasonOf(error: unknown, missing: string | undefined): string {
  const message = messageOf(error).replace(/^Unable to load .*? error \w*Error: /, '')
  if (message === NOT_FOUND) return `it has no ${missing}`
  if (/is expired/.test(message)) return `it has expired (${message})`
  if (/was signed by/.test(message)) return `too few trusted keys have signed it, or it was altered (${message})`
  return /Expected (hash|length)|JSON/.test(message) ? `it was altered (${message})` : message
}

async function* checked(
  chunks: AsyncIterable<Uint8Array>,
  { path, length, hashes }: TargetFile,
): AsyncIterable<Uint8Array> {
  const digest = createHash('sha256')
  let seen = 0
  try {
    for await (const chunk of chunks) {
      seen += chunk.length
      if (seen > length) break
      digest.update(chunk)
      yield chunk
    }
  } catch (error) {
    throw NOT_IN_RELEASE.test(codeOf(error)) ? refusal(`it has no ${path}`) : error
  }
  if (seen !== length || digest.digest('hex') !== hashes['sha256'])
    throw refusal(`${path} was altered after it was signed`)
}

const NOT_FOUND = 'the release lacks a file'

class BlockFetcher implements Fetcher {
  /** The last file that the release did not have. */
  missing: string | undefined
  /** Why blocks could not be fetched. This says nothing about the release. */
  failure: unknown
  readonly #read: ReadRelease

  constructor(read: ReadRelease) {
    this.#read = read
  }

  async downloadBytes(url: string, maxBytes: number): Promise<Buffer> {
    const path = new URL(url).pathname.slice(1)
    const chunks: Uint8Array[] = []
    let length = 0
    try {
      for await (const chunk of this.#read(path)) {
        length += chunk.length
        if (length > maxBytes) break
        chunks.push(Buffer.from(chunk))
      }
    } catch (error) {
      if (!NOT_IN_RELEASE.test(codeOf(error))) throw (this.failure = error)
      this.missing = path
      throw new DownloadHTTPError(NOT_FOUND, 404)
    }
    if (length > maxBytes) throw new Error(`it was altered (${path} is too long)`)
    return Buffer.concat(chunks)
  }

  downloadFile<T>(): Promise<T> {
    throw new RangeError('targets are streamed, because /tmp may be too small for them')
  }
}
