import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { z } from 'zod'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { verify } from '../../../protocols/shared/signature.ts'
import {
  damaged,
  decodeFrames,
  encodeLonger,
  SIGNATURE_DOMAIN,
  type Frame,
  type ReadFrame,
  type Row,
} from './frames.ts'

export const FORMAT = 2
const count = z.int().min(0)

const headerSchema = z.object({
  format: z.literal([1, FORMAT]),
  created: z.iso.datetime(),
  release: z.string(),
  meshId: z.string(),
  cell: z.string(),
  name: z.string(),
  peerId: z.string(),
  /** The last log entry that the state includes, and the hash of that state. */
  index: count,
  root: z.string(),
  pins: count,
  /** Absent in the backups of earlier releases. */
  keys: count.optional(),
  /** The chain has at least this height. */
  height: count,
  stale: z.boolean(),
  content: z.boolean(),
  /** Absent in the backups of earlier releases. Use {@link hasStores}. */
  stores: z.boolean().optional(),
})
export type Header = z.output<typeof headerSchema>

const summarySchema = z.object({
  blocks: count,
  blockBytes: count,
  /** Pins whose content was asked for and could not be read in full, and the first few of them. */
  incompletePins: count,
  incomplete: z.array(z.string()),
})
export type Summary = z.output<typeof summarySchema>

const FILE_NAMES = ['genesis', 'certificate', 'config', 'key', 'addresses', 'members'] as const
export type FileName = (typeof FILE_NAMES)[number]
/** Further files, by their paths in the node's directory: a replaced key that folders still need, and the trust in updates. */
export const LOCAL_FILE = /^(node\.key\.former|update\/(trust|(root|timestamp|snapshot)-[\da-f]{16})\.json)$/

/** The small parts of a backup. */
export interface Contents {
  header: Header
  summary: Summary
  files: Partial<Record<FileName, Buffer>>
  localFiles: ReadonlyMap<string, Buffer>
  /** SHA-256 of the file up to its signature, in hex. */
  digest: string
}

/** Whether the backup has what the features keep on the node. In earlier releases, that came only with the key. */
export function hasStores({ header, files }: Pick<Contents, 'header' | 'files'>): boolean {
  return header.stores ?? files.key !== undefined
}

export function jsonFrame(section: 'header' | 'summary', value: Header | Summary): Frame {
  return { section, rows: [[new Uint8Array(), Buffer.from(JSON.stringify(value))]] }
}

export function fileRow(name: FileName, bytes: Uint8Array): Row {
  return [Buffer.from(name), bytes]
}

/** Reads a backup once, from its first byte to its signature. */
export class ArchiveReader {
  #header: Header | undefined
  #summary: Summary | undefined
  readonly #files: Contents['files'] = {}
  readonly #localFiles = new Map<string, Buffer>()
  #digest: string | undefined
  #end: ReadFrame | undefined

  /** Known from the first frame on. */
  get header(): Header {
    if (this.#header === undefined) throw damaged('it has no header')
    return this.#header
  }

  /** Known when `frames` has ended. */
  get contents(): Contents {
    if (this.#summary === undefined || this.#digest === undefined) throw damaged('it has no summary')
    return {
      header: this.header,
      summary: this.#summary,
      files: this.#files,
      localFiles: this.#localFiles,
      digest: this.#digest,
    }
  }

  /**
   * Every frame but the signature. Nothing that they hold is proven before the iteration has ended without an error.
   *
   * @throws {CodedError} E_BACKUP_DAMAGED, E_DATA_VERSION
   */
  async *frames(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<ReadFrame> {
    for await (const frame of decodeFrames(chunks)) {
      if (frame.section === 'end') return this.#checkSignature((this.#end = frame).rows[0]!)
      if (this.#header === undefined) this.#header = headerOf(frame)
      else if (frame.section === 'summary') this.#summary = parsed(summarySchema, frame)
      else if (frame.section === 'files') for (const row of frame.rows) this.#keepFile(row)
      yield frame
    }
  }

  /** Returns the bytes that end a copy of the frames. With more files, which then count as contents, the copy is signed again. */
  async ending(more?: { files: Row[]; key: Ed25519PrivateKey }): Promise<Uint8Array[]> {
    if (more === undefined) return this.#end!.encoded
    const { encoded, digest } = await encodeLonger(this.#end!, { section: 'files', rows: more.files }, more.key)
    for (const row of more.files) this.#keepFile(row)
    this.#digest = digest.toString('hex')
    return encoded
  }

  #keepFile([key, value]: Row): void {
    const name = Buffer.from(key).toString()
    if (FILE_NAMES.includes(name as FileName)) this.#files[name as FileName] = Buffer.from(value)
    else if (LOCAL_FILE.test(name)) this.#localFiles.set(name, Buffer.from(value))
  }

  #checkSignature([digest, signature]: Row): void {
    const publicKey = publicKeyOf(this.header.peerId)
    if (publicKey === undefined || !verify(publicKey, SIGNATURE_DOMAIN, digest, signature))
      throw damaged('it is not signed by the node that it names')
    this.#digest = digest.toHex()
  }
}

function publicKeyOf(peerId: string): Uint8Array | undefined {
  try {
    return peerIdFromString(peerId).publicKey?.raw
  } catch {
    return undefined
  }
}

function headerOf(frame: Frame): Header {
  const { format } = parsed(z.object({ format: count }), frame)
  if (format > FORMAT)
    throw new CodedError('E_DATA_VERSION', `the backup has format ${format}, and this release reads up to ${FORMAT}`, {
      hint: 'use the release that made the backup, or a later one',
    })
  return parsed(headerSchema, frame)
}

function parsed<T>(schema: z.ZodType<T>, { section, rows }: Frame): T {
  try {
    return schema.parse(JSON.parse(Buffer.from(rows[0]![1]).toString()))
  } catch (cause) {
    throw damaged(`its ${section} cannot be read`, cause)
  }
}
