import { constants, type BigIntStats } from 'node:fs'
import { open, stat, type FileHandle } from 'node:fs/promises'
import { isAbsolute } from 'node:path'
import { z } from 'zod'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { takeBuffer } from '../../base/host/block-buffers.ts'
import { isOwnerOnSocket, type Call } from '../../base/http/serve.ts'
import { pipelined } from './blocks/pipelined.ts'
import { USUAL_LAYOUT } from './layout.ts'

const MAX_BODY_BYTES = 16_384
const READS_AHEAD = { tasks: 8, weight: Infinity, weightOf: () => 0 }
const decimal = z.string().regex(/^\d{1,20}$/)
/** The device and the inode show that the node and the caller see the same file under this path. */
const handedFile = z.strictObject({ path: z.string().refine(isAbsolute), device: decimal, inode: decimal })

export type HandedFile = z.infer<typeof handedFile>

/**
 * Reads the file that the body of a call names. The node opens the file with its own rights, so only the owner may ask,
 * and only on the Unix socket.
 *
 * @throws {CodedError} E_BY_PATH_DENIED, E_BY_PATH_UNSEEN, E_BY_PATH_CHANGED, E_PATH_KIND, E_PARAMETER
 */
export async function* readHandedFile(call: Pick<Call, 'caller' | 'outgoing' | 'upload'>): AsyncGenerator<Uint8Array> {
  if (!isOwnerOnSocket(call))
    throw new CodedError('E_BY_PATH_DENIED', 'only the owner can add a file by its path, and only on the Unix socket', {
      hint: 'send the bytes of the file instead',
    })
  const handed = await parseBody(call.upload())
  const file = await openSame(handed)
  try {
    const before = await file.stat({ bigint: true })
    checkSame(handed, before)
    let read = 0
    for await (const chunk of chunksOf(file, Number(before.size))) {
      read += chunk.byteLength
      yield chunk
    }
    const after = await file.stat({ bigint: true })
    const { bytesRead: beyond } = await file.read(Buffer.alloc(1), 0, 1, read)
    if (beyond > 0 && after.size === 0n) throw unseen(`${handed.path} does not state its size`)
    if (beyond > 0 || BigInt(read) !== after.size || after.ctimeNs !== before.ctimeNs)
      throw new CodedError('E_BY_PATH_CHANGED', `${handed.path} changed while the node read it`, {
        hint: 'add it again when nothing writes to it',
      })
  } finally {
    await file.close()
  }
}

async function parseBody(body: AsyncIterable<Uint8Array>): Promise<HandedFile> {
  let bytes = Buffer.alloc(0)
  for await (const chunk of body) if ((bytes = Buffer.concat([bytes, chunk])).byteLength > MAX_BODY_BYTES) break
  try {
    return handedFile.parse(JSON.parse(bytes.toString()))
  } catch {
    throw new CodedError('E_PARAMETER', 'the body must be JSON with an absolute "path", its "device" and its "inode"', {
      hint: 'give the two numbers as decimal strings, as `stat -c "%d %i" PATH` prints them',
    })
  }
}

/** Opening a device can have effects, so the kind is checked first. */
async function openSame(handed: HandedFile): Promise<FileHandle> {
  const unreadable = (error: unknown): never => {
    throw unseen(`the node cannot read ${handed.path} (${codeOf(error)})`)
  }
  checkSame(handed, await stat(handed.path, { bigint: true }).catch(unreadable))
  return open(handed.path, constants.O_RDONLY | constants.O_NONBLOCK).catch(unreadable)
}

function checkSame({ path, device, inode }: HandedFile, found: BigIntStats): void {
  if (found.dev !== BigInt(device) || found.ino !== BigInt(inode))
    throw unseen(`the node sees a different file at ${path}`)
  if (!found.isFile()) throw new CodedError('E_PATH_KIND', `${path} is not a regular file`)
}

function unseen(message: string): CodedError {
  return new CodedError('E_BY_PATH_UNSEEN', message, {
    hint: 'send the bytes of the file instead: leave out --by-path',
  })
}

/** Each chunk has the size of a leaf, so that the chunker need not copy it. */
async function* chunksOf(file: FileHandle, size: number): AsyncGenerator<Uint8Array> {
  const { leafBytes } = USUAL_LAYOUT
  function* offsets(): Generator<number> {
    for (let at = 0; at < size; at += leafBytes) yield at
  }
  await using thread = (await import('./leaf-thread.ts')).LeafThread.start(size)
  yield* pipelined(offsets(), READS_AHEAD, async (offset) => {
    const length = Math.min(leafBytes, size - offset)
    const hashed = length === leafBytes ? await thread?.read(file.fd, length, offset) : undefined
    if (hashed !== undefined) return hashed
    const chunk = takeBuffer(length)
    let filled = 0
    for (let count = -1; count !== 0 && filled < chunk.length; filled += count)
      count = (await file.read(chunk, filled, chunk.length - filled, offset + filled)).bytesRead
    // A file that has shrunk leaves the total short, which the caller reports.
    return chunk.subarray(0, filled)
  })
}
