/** The cryptography of folders, as jobs that run in either thread. A job takes its input in parts, which it must not keep. */
import { createHash } from 'node:crypto'
import { decrypt, encryptWithKey, type Allocate, type Keys } from '../../../../base/age/age.ts'
import { cut } from './cuts.ts'
import { putFile } from './unixfs.ts'

/** An encrypted file with the blocks that are to be stored for it. */
export interface Sealed {
  cid: string
  /** The payload key, in base64url. */
  key: string
  blocks: [cid: Uint8Array, bytes: Uint8Array][]
}

export interface CutPiece {
  hash: string
  offset: number
  size: number
  /** It is absent without a recipient, and for a piece whose hash has occurred before. */
  sealed?: Sealed
}

export type ChunkOptions = Parameters<typeof cut>[1] & { recipient?: Uint8Array }

async function seal(plain: Uint8Array, recipient: Uint8Array, allocate?: Allocate): Promise<Sealed> {
  const blocks: Sealed['blocks'] = []
  const { file, key } = encryptWithKey(plain, [recipient], undefined, allocate)
  const cid = await putFile(async (block, bytes) => void blocks.push([block.bytes, bytes]), file)
  return { cid, key: key.toString('base64url'), blocks }
}

export async function* piecesOf(
  content: AsyncIterable<Uint8Array>,
  { recipient, ...cutting }: ChunkOptions,
  allocate?: Allocate,
): AsyncGenerator<CutPiece> {
  const known = new Set(cutting.like.map(({ hash }) => hash))
  for await (const { bytes, hash, offset } of cut(content, cutting)) {
    const sealed = recipient === undefined || known.has(hash) ? undefined : await seal(bytes, recipient, allocate)
    known.add(hash)
    yield { hash, offset, size: bytes.length, ...(sealed && { sealed }) }
  }
}

/** Each call returns the pieces that its parts have completed. */
function cutter(cutting: ChunkOptions) {
  const pieces: CutPiece[] = []
  let input = Promise.withResolvers<{ parts: Uint8Array[]; isLast: boolean }>()
  let used = Promise.withResolvers<void>()
  async function* content(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const { parts, isLast } = await input.promise
      input = Promise.withResolvers()
      yield* parts
      if (isLast) return
      used.resolve()
    }
  }
  async function run(): Promise<void> {
    for await (const piece of piecesOf(content(), cutting)) pieces.push(piece)
  }
  run().then(
    () => used.resolve(),
    (error: unknown) => used.reject(error),
  )
  // A failure before the first call is thrown by that call.
  used.promise.catch(() => undefined)
  return async (parts: Uint8Array[], isLast: boolean): Promise<CutPiece[]> => {
    input.resolve({ parts, isLast })
    await used.promise
    used = Promise.withResolvers()
    return pieces.splice(0)
  }
}

function hasher(encoding: 'hex' | 'base64url') {
  const hash = createHash('sha256')
  return (parts: Uint8Array[], isLast: boolean): string => {
    for (const part of parts) hash.update(part)
    return isLast ? hash.digest(encoding) : ''
  }
}

export const JOBS = {
  hash: hasher,
  cut: cutter,
  seal: (recipient: Uint8Array) => (parts: Uint8Array[]) => seal(Buffer.concat(parts), recipient),
  open:
    (keys: Keys) =>
    (parts: Uint8Array[]): Uint8Array =>
      decrypt(Buffer.concat(parts), keys),
}

export type Step<Output = unknown> = (parts: Uint8Array[], isLast: boolean) => Output | Promise<Output>
