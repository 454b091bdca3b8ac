/**
 * The plaintext of `list.age`. Each entry is a line whose fields are separated by `/`, which no name contains, so that a
 * shell can read it.
 */
import { invalid } from './unixfs.ts'

export const MAX_PIECE_BYTES = 16_777_216

export interface Piece {
  cid: string
  /** The SHA-256 of the piece's plaintext, in base64url. */
  hash: string
  /** The plaintext's length. It is absent from a file's last piece, and from a piece of 16 MiB. */
  size?: number
  /** The payload key in base64url, for the guests that lack the piece's identity. */
  key?: string
}

export interface FileEntry {
  kind: 'file'
  pieces: Piece[]
  size: number
  mtimeMs: number
  executable: boolean
  /** Only its owner could read it. */
  isPrivate?: true
  /** It is a symbolic link, and the pieces hold its target. */
  isLink?: true
  hash: string
}

/** A stored directory, or one part of a wide directory. */
export interface Subtree {
  cid: string
  /** The number of files at any depth below it. */
  files: number
}

export type Entry = FileEntry | ({ kind: 'directory'; isPrivate?: true } & Subtree)
export type Part = Subtree & { entries: number }

/** A listing has either entries or parts. A part holds the names whose SHA-256 has its digit in the next place. */
export interface Listing {
  entries: Map<string, Entry>
  parts: Map<string, Part>
}

const FILE = /^(file|link)\/(\w+(?: \w+)*)\/([^/]+)\/(\d{1,15})\/(-?\d{1,16})\/([x-])\/([0-9a-f]{64})\/([\w -]+)$/
const DIRECTORY = /^directory\/(\w+)\/([^/]+)\/(\d{1,9})$/
const PART = /^part\/(\w+)\/([0-9a-f])\/(\d{1,9})\/(\d{1,9})$/

/** A private entry has one of two marks: a suffix of a file's last hash, or a 0 before a count. */
const PRIVATE_FILE = /(?<=[\w-]{43})-private$/
const PRIVATE_DIRECTORY = /^0\d/
/** A piece's length and its key may follow its hash. */
const PIECE = /^([\w-]{43})(?:_([1-9]\d{0,7}))?(?:_k([\w-]{43}))?$/

export const isName = (name: string): boolean =>
  !['', '.', '..'].includes(name) && !name.includes('/') && !name.includes('\0') && name.isWellFormed()

const escaped = (name: string): string => name.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')
const unescaped = (text: string): string => text.replace(/\\([\\n])/g, (_, next) => (next === 'n' ? '\n' : '\\'))

function lineOf(name: string, entry: Entry): string {
  if (entry.kind === 'directory')
    return `directory/${entry.cid}/${escaped(name)}/${entry.isPrivate ? '0' : ''}${entry.files}\n`
  const { pieces, size, mtimeMs, executable, hash } = entry
  const cids = pieces.map(({ cid }) => cid).join(' ')
  const hashes = pieces
    .map(
      (piece) => `${piece.hash}${piece.size === undefined ? '' : `_${piece.size}`}${piece.key ? `_k${piece.key}` : ''}`,
    )
    .join(' ')
  const mark = entry.isPrivate ? '-private' : ''
  return `${entry.isLink ? 'link' : 'file'}/${cids}/${escaped(name)}/${size}/${Math.round(mtimeMs)}/${executable ? 'x' : '-'}/${hash}/${hashes}${mark}\n`
}

export function encodeListing({ entries, parts }: Listing): Buffer {
  const partLines = Array.from(parts, ([digit, part]) => `part/${part.cid}/${digit}/${part.files}/${part.entries}\n`)
  return Buffer.from([...Array.from(entries, ([name, entry]) => lineOf(name, entry)), ...partLines].join(''))
}

function pieceOf(cid: string, field = ''): Piece {
  const [, hash, size, key] = PIECE.exec(field) ?? []
  if (hash === undefined || Number(size) > MAX_PIECE_BYTES) return { cid, hash: field }
  return { cid, hash, ...(size && { size: Number(size) }), ...(key && { key }) }
}

function entryOf(line: string): [name: string, entry: Entry] {
  const directory = DIRECTORY.exec(line)
  if (directory !== null) {
    const [, cid = '', name = '', files = ''] = directory
    const privacy = PRIVATE_DIRECTORY.test(files) && ({ isPrivate: true } as const)
    return [unescaped(name), { kind: 'directory', cid, files: Number(files), ...privacy }]
  }
  const [, kind, cids, name, size, mtimeMs, mode, hash, pieceHashes] = FILE.exec(line) ?? []
  if (cids === undefined) throw invalid('a listing has a malformed line')
  const hashes = pieceHashes!.replace(PRIVATE_FILE, '').split(' ')
  const pieces = cids.split(' ').map((cid, index) => pieceOf(cid, hashes[index]))
  const facts = { size: Number(size), mtimeMs: Number(mtimeMs), executable: mode === 'x', hash: hash! }
  const file: FileEntry = { kind: 'file', pieces, ...facts }
  if (kind === 'link') Object.assign(file, { isLink: true, executable: false })
  else if (PRIVATE_FILE.test(pieceHashes!)) file.isPrivate = true
  return [unescaped(name!), file]
}

/** The errors name no file, because they may be logged. */
export function decodeListing(bytes: Buffer): Listing {
  const listing: Listing = { entries: new Map(), parts: new Map() }
  const lines = bytes.toString().split('\n')
  if (lines.pop() !== '') throw invalid('a listing has a malformed line')
  for (const line of lines) {
    const [, cid, digit, files, entries] = PART.exec(line) ?? []
    if (cid === undefined) {
      const [name, entry] = entryOf(line)
      if (!isName(name)) throw invalid('a listing has a name that leads out of its directory')
      listing.entries.set(name, entry)
    } else listing.parts.set(digit!, { cid, files: Number(files), entries: Number(entries) })
  }
  if (Math.max(listing.entries.size, listing.parts.size) !== lines.length)
    throw invalid('a listing has a name twice, or has both entries and parts')
  return listing
}
