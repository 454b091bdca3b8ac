/** Stores, reads and hashes content with the help of the cipher thread. */
import { CID } from 'multiformats/cid'
import type { Keyring } from './access.ts'
import { payloadOf, type Keys } from '../../../../base/age/age.ts'
import type { Sealed } from './cipher-jobs.ts'
import { begin, beginHere, runOnce, WORTH_BYTES, type Job } from './cipher-thread.ts'
import { getLeaves, leavesOf, type Get, type Put } from './unixfs.ts'

export async function putSealed(put: Put, { cid, blocks }: Sealed): Promise<string> {
  // Every write must have ended before the caller gives up its lease.
  const written = await Promise.allSettled(blocks.map(([block, bytes]) => put(CID.decode(block), bytes)))
  for (const one of written) if (one.status === 'rejected') throw one.reason
  return cid
}

export const putEncrypted = async (put: Put, { identities }: Keyring, plain: Uint8Array): Promise<string> =>
  putSealed(put, await runOnce('seal', identities[0]!.recipient, [plain]))

export async function getDecrypted(get: Get, keys: Keys, cid: string): Promise<Buffer> {
  const plain = await runOnce('open', keys, await getLeaves(get, cid))
  return Buffer.from(plain.buffer, plain.byteOffset, plain.length)
}

/** Reads the first leaf of a stored file. @returns the key that opens this file alone, and the offset of its payload */
export async function getPayload(get: Get, keys: Keys, cid: string): Promise<{ key: string; start: number }> {
  const { key, start } = payloadOf(await get((await leavesOf(get, cid))[0]!), keys)
  return { key: key.toString('base64url'), start }
}

/** Passes content on, and then calls `onEnd` with its SHA-256 in hexadecimal. A small file is hashed in this thread. */
export async function* hashed(
  content: AsyncIterable<Uint8Array>,
  onEnd: (hash: string) => void,
): AsyncGenerator<Uint8Array> {
  let job: Job<string> | undefined
  let taken: Promise<unknown> | undefined
  try {
    for await (const chunk of content) {
      job ??= chunk.length < WORTH_BYTES ? beginHere('hash', 'hex') : begin('hash', 'hex', chunk.length)
      await taken
      // A failure is thrown at the next chunk.
      ;(taken = job.step([chunk], false)).catch(() => undefined)
      yield chunk
    }
    await taken
    onEnd(await (job ?? beginHere('hash', 'hex')).step([], true))
  } finally {
    job?.close()
  }
}
