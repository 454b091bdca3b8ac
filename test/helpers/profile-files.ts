import { createCipheriv, createHash } from 'node:crypto'
import type { CID } from 'multiformats/cid'
import { addEntries } from '../../node/files/content/add.ts'
import type { AddEntry } from '../../node/app/start/operations.ts'
import { collectAll, stream } from './content/content-node.ts'

const MIB = 2 ** 20
const { signal } = new AbortController()

export interface Store {
  put(cid: CID, bytes: Uint8Array): Promise<CID>
}

/** Keeps nothing: only the CIDs count. */
export const store: Store = { put: async (cid) => cid }

/** The pseudo-random stream of kubo's profile tests: ChaCha20 under SHA-256(seed), nonce and counter 0. */
export async function* chacha20(bytes: number, seed: string): AsyncGenerator<Uint8Array> {
  const cipher = createCipheriv('chacha20', createHash('sha256').update(seed).digest(), Buffer.alloc(16))
  const zeros = Buffer.alloc(MIB)
  for (let left = bytes; left > 0; left -= MIB) yield cipher.update(zeros.subarray(0, Math.min(left, MIB)))
}

export async function rootOf(
  entries: AsyncIterable<AddEntry>,
  wrapWithDirectory = false,
  into = store,
): Promise<string | undefined> {
  return (await collectAll(addEntries(entries, { wrapWithDirectory }, { store: into, signal }))).at(-1)?.cid
}

export const fileOf = (bytes: number, seed: string): AsyncIterable<AddEntry> =>
  stream({ path: '', content: chacha20(bytes, seed) })
