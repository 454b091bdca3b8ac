/** A file is cut into pieces, and each piece is an age file. */
import { hash } from 'node:crypto'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Keyring } from './access.ts'
import { decrypt, encrypt } from './age.ts'
import type { Piece } from './listing.ts'
import { getFile, putFile, type Get, type Put } from './unixfs.ts'

const PIECE_BYTES = 16_777_216
/** The links to a file's pieces must fit in one block. */
const MAX_PIECES = 16_384

async function* cut(content: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let parts: Uint8Array[] = []
  let room = PIECE_BYTES
  for await (let chunk of content) {
    while (chunk.length > room) {
      yield Buffer.concat([...parts, chunk.subarray(0, room)])
      chunk = chunk.subarray(room)
      parts = []
      room = PIECE_BYTES
    }
    parts.push(Buffer.from(chunk))
    room -= chunk.length
  }
  yield Buffer.concat(parts)
}

/** A piece that equals one of `previous` keeps its CID, so it is not sent again. */
export async function writePieces(
  put: Put,
  { identities }: Keyring,
  content: AsyncIterable<Uint8Array>,
  previous: readonly Piece[] = [],
): Promise<Piece[]> {
  const known = new Map(previous.map((piece) => [piece.hash, piece.cid]))
  const pieces: Piece[] = []
  for await (const plain of cut(content)) {
    if (pieces.length === MAX_PIECES) throw new CodedError('E_FOLDER_LIMIT', 'a file can have at most 256 GiB')
    const digest = hash('sha256', plain, 'base64url')
    const cid = known.get(digest) ?? (await putFile(put, encrypt(plain, [identities[0]!.recipient])))
    pieces.push({ cid, hash: digest })
  }
  return pieces
}

/** Fetches the next piece while the caller takes the current one. */
export async function* readPieces(get: Get, { identities }: Keyring, pieces: readonly Piece[]): AsyncGenerator<Buffer> {
  let ahead: Promise<Uint8Array> | undefined
  for (const [index, { cid }] of pieces.entries()) {
    const current = ahead ?? getFile(get, cid)
    const next = pieces[index + 1]
    ahead = next && getFile(get, next.cid)
    // A failure is thrown when its piece is due, and not at all if the caller stops earlier.
    ahead?.catch(() => undefined)
    yield decrypt(await current, identities)
  }
}
