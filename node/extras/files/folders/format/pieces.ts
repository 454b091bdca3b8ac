/** A file is cut into pieces, and each piece is an age file. */
import type { Keyring } from './access.ts'
import type { CutPiece, ChunkOptions, Sealed } from './cipher-jobs.ts'
import { begin, giveBack, runOnce } from './cipher-thread.ts'
import { MAX_PIECE_BYTES, type Piece } from './listing.ts'
import { getDecrypted, putSealed } from './sealed.ts'
import type { Get, Put } from './unixfs.ts'

/** The pieces that are being stored or fetched beside the current one have about this many bytes. */
const AHEAD_BYTES = 8 * 1_048_576
const MAX_AHEAD_PIECES = 8
const HELD_BYTES = 65_536

type Stored = Pick<Piece, 'cid' | 'key'>

/** A file on this device that probably has some of the pieces that are to be read. */
export interface SimilarFile {
  size: number
  content(): AsyncIterable<Uint8Array>
  slice(offset: number, length: number): Promise<Uint8Array>
}

/** Content that can cut itself without being read by the caller. The `put` for its blocks must not keep their bytes. */
export interface CutContent extends AsyncIterable<Uint8Array> {
  cut?: (cutting: ChunkOptions) => AsyncIterable<CutPiece>
}

/** The oldest identity outlasts every change of access, so the cuts do too. A guest has only the key that is derived from it. */
const cutKeysOf = ({ identities, cutKey }: Keyring) => ({ secret: identities.at(-1)!.secret, cutKey })

/** Reads the next chunk while the one before it is cut. */
async function* cutInThread(content: AsyncIterable<Uint8Array>, cutting: ChunkOptions): AsyncGenerator<CutPiece> {
  const job = begin('cut', cutting, cutting.size)
  let completed: Promise<CutPiece[]> = Promise.resolve([])
  // A small file goes to the thread in one step.
  const held: Uint8Array[] = []
  let size = 0
  try {
    for await (const chunk of content) {
      if ((size += chunk.length) <= HELD_BYTES) {
        held.push(new Uint8Array(chunk))
        continue
      }
      const pieces = await completed
      // A failure is thrown at the next chunk.
      ;(completed = job.step([...held.splice(0), chunk], false)).catch(() => undefined)
      yield* pieces
    }
    yield* await completed
    yield* await job.step(held, true)
  } finally {
    job.close()
  }
}

/** A piece that equals one of `previous` keeps its CID, so it is not sent again. */
export async function writePieces(
  put: Put,
  keyring: Keyring,
  content: CutContent,
  previous: readonly Piece[] = [],
  size = 0,
): Promise<Piece[]> {
  const known = new Map<string, Promise<Stored>>(previous.map((piece) => [piece.hash, Promise.resolve(piece)]))
  const pieces: { stored: Promise<Stored>; hash: string; size: number }[] = []
  let [awaited, aheadBytes] = [0, 0]
  const store = async (sealed: Sealed): Promise<Stored> => {
    const cid = await putSealed(put, sealed)
    // The leaves of a piece share one buffer.
    const { buffer } = sealed.blocks[0]![1]
    if (content.cut !== undefined) giveBack(buffer as ArrayBuffer)
    return keyring.shared === undefined ? { cid } : { cid, key: sealed.key }
  }
  try {
    const cutting = { ...cutKeysOf(keyring), size, like: previous, recipient: keyring.identities[0]!.recipient }
    for await (const { hash, size: length, sealed } of content.cut?.(cutting) ?? cutInThread(content, cutting)) {
      const stored = known.get(hash) ?? store(sealed!)
      // A failure is thrown when its piece is awaited.
      stored.catch(() => undefined)
      known.set(hash, stored)
      pieces.push({ stored, hash, size: length })
      for (aheadBytes += length; aheadBytes > AHEAD_BYTES; aheadBytes -= pieces[awaited++]!.size)
        await pieces[awaited]!.stored
    }
  } finally {
    await Promise.allSettled(pieces.slice(awaited).map(({ stored }) => stored))
  }
  return Promise.all(
    pieces.map(async ({ stored, hash, size }, index) => {
      const { cid, key } = await stored
      return { cid, hash, ...(index < pieces.length - 1 && size < MAX_PIECE_BYTES && { size }), ...(key && { key }) }
    }),
  )
}

/** Maps the hash of each piece of a similar file to its place. A file that cannot be read only saves no transfer. */
async function placesIn(similar: SimilarFile, keyring: Keyring, like: readonly Piece[]) {
  const places = new Map<string, [offset: number, length: number]>()
  const cuts = cutInThread(similar.content(), { ...cutKeysOf(keyring), size: similar.size, like })
  try {
    for await (const { hash, offset, size } of cuts) places.set(hash, [offset, size])
  } catch {
    // The pieces that were found are still checked when they are read.
  }
  return places
}

/** Fetches the next pieces while the caller takes the current one. Those that the similar file has are not fetched. */
export async function* readPieces(
  get: Get,
  keyring: Keyring,
  pieces: readonly Piece[],
  similar?: SimilarFile,
): AsyncGenerator<Uint8Array> {
  const places = similar !== undefined && pieces.length > 1 ? await placesIn(similar, keyring, pieces) : undefined
  const read = async ({ cid, hash, key }: Piece): Promise<Uint8Array> => {
    const place = places?.get(hash)
    const own = place && (await similar!.slice(...place).catch(() => undefined))
    const isSame = own !== undefined && (await runOnce('hash', 'base64url', [own])) === hash
    return isSame ? own : getDecrypted(get, key ?? keyring.identities, cid)
  }
  yield* readAhead(pieces, read)
}

/** Yields what `read` returns for each piece, in order, and reads the next ones meanwhile. */
export async function* readAhead<T>(pieces: readonly Piece[], read: (piece: Piece) => Promise<T>): AsyncGenerator<T> {
  const ahead: Promise<T>[] = []
  for (let [index, aheadBytes] = [0, 0]; index < pieces.length; index++) {
    for (let next = index + ahead.length; next < pieces.length; next++) {
      if (ahead.length > 1 && (aheadBytes > AHEAD_BYTES || ahead.length === MAX_AHEAD_PIECES)) break
      ahead.push(read(pieces[next]!))
      // A failure is thrown when its piece is due, and not at all if the caller stops earlier.
      ahead.at(-1)!.catch(() => undefined)
      aheadBytes += pieces[next]!.size ?? MAX_PIECE_BYTES
    }
    aheadBytes -= pieces[index]!.size ?? MAX_PIECE_BYTES
    yield await ahead.shift()!
  }
}
