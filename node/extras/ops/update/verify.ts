import { createHash } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Updater, type Fetcher, type TargetFile } from 'tuf-js'
import { DownloadHTTPError } from 'tuf-js/dist/error.js'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { readUpTo } from '../../../../protocols/shared/read-bytes.ts'
import { editionOf, type KeptMetadata } from './kept-metadata.ts'
import { refusal } from './refusal.ts'
import { readRoot } from './root.ts'
import { VERSION } from './versions.ts'
import type { Anchor } from './view.ts'

/** The library wants a URL. Its path is one in the release. */
const METADATA_URL = 'release:/metadata'
const MAX_ROOT_BYTES = 512_000
const MAX_TIMESTAMP_BYTES = 16_384
const NOT_IN_RELEASE = /^E_(PATH_NOT_FOUND|IS_DIRECTORY|NOT_UNIXFS|CONTENT_MALFORMED)$/

/** Reads a file of a release, by its path below the release's CID. */
export type ReadRelease = (path: string) => AsyncIterable<Uint8Array>

export interface Verified {
  version: string
  /** When the release can no longer be installed, in Unix milliseconds. */
  expiresMs: number
  /** The signed size of the target in bytes. */
  length: number
  /** Yields the bytes of the target, and throws at their end if they are not those that were signed. */
  content(): AsyncIterable<Uint8Array>
}

export interface VerifyInit {
  read: ReadRelease
  anchor: Anchor
  kept: KeptMetadata
  /** An empty directory. Each file of metadata is written there as soon as it is verified. */
  metadataDir: string
  /** The release may have been signed before the newest one that this node has seen. */
  mayBeEarlier: boolean
  target: string
  /** The library judges expiry by the machine's clock, which may be behind this time. */
  now?: number | undefined
}

/** Verifies the metadata of a release with TUF. @throws {CodedError} E_UPDATE_RELEASE, or why the content cannot be read */
export async function verifyRelease(init: VerifyInit): Promise<Verified> {
  const { read, anchor, kept, metadataDir, mayBeEarlier, target, now = 0 } = init
  const fetcher = new BlockFetcher(read)
  const trusted = join(metadataDir, 'root.json')
  let info: TargetFile | undefined
  try {
    if (!(await kept.lend('root', metadataDir))) await writeFile(trusted, await chosenRoot(fetcher, anchor))
    if (!mayBeEarlier && !(await hasKeptVersion(read, kept)))
      for (const role of ['timestamp', 'snapshot'] as const) await kept.lend(role, metadataDir)
    info = await new Updater({ metadataDir, metadataBaseUrl: METADATA_URL, fetcher }).getTargetInfo(target)
  } catch (error) {
    if (fetcher.failure !== undefined || (error as NodeJS.ErrnoException).syscall !== undefined)
      throw fetcher.failure ?? error
    throw refusal(reasonOf(error, fetcher.missing))
  }
  if (info === undefined) throw refusal(`it has no ${target}, which this node needs`)
  const { version } = info.custom
  if (typeof version !== 'string' || !VERSION.test(version)) throw refusal(`${target} has no valid version`)
  const { root } = readRoot(await readFile(trusted, 'utf8'))
  const prefix = root.consistentSnapshot ? `${Object.values(info.hashes)[0]}.` : ''
  const expiresMs = Date.parse(editionOf(await readFile(join(metadataDir, 'timestamp.json')))!.expires)
  if (Math.min(expiresMs, Date.parse(root.expires)) <= now)
    throw refusal('the release or its root of trust has expired')
  return { version, expiresMs, length: info.length, content: () => checked(read(`targets/${prefix}${target}`), info) }
}

/**
 * Two releases that were signed in one second have one version. Neither is a rollback, but the library would take the
 * kept metadata for those of both. A file that cannot be read is left to the library, which reads the roots first.
 */
async function hasKeptVersion(read: ReadRelease, kept: KeptMetadata): Promise<boolean> {
  const known = await kept.edition('timestamp')
  if (known === undefined) return false
  const reading = new BlockFetcher(read).downloadBytes(`${METADATA_URL}/timestamp.json`, MAX_TIMESTAMP_BYTES)
  return editionOf(await reading.catch(() => undefined))?.version === known.version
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
  // oxlint-disable kairos/no-english-match -- the texts are from tuf-js
  if (/is expired/.test(message)) return `it has expired (${message})`
  if (/less than current version/.test(message))
    return 'it is older than a release that this node has already verified, so it must be signed again'
  if (/was signed by/.test(message)) return `too few trusted keys have signed it, or it was altered (${message})`
  return /Expected (hash|length)|JSON/.test(message) ? `it was altered (${message})` : message
  // oxlint-enable kairos/no-english-match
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
    let bytes: Buffer
    try {
      bytes = await readUpTo(this.#read(path), maxBytes)
    } catch (error) {
      if (!NOT_IN_RELEASE.test(codeOf(error))) throw (this.failure = error)
      this.missing = path
      throw new DownloadHTTPError(NOT_FOUND, 404)
    }
    if (bytes.length > maxBytes) throw new Error(`it was altered (${path} is too long)`)
    return bytes
  }

  downloadFile<T>(): Promise<T> {
    throw new RangeError('targets are streamed, because /tmp may be too small for them')
  }
}
