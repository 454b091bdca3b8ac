import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { base32upper } from 'multiformats/bases/base32'
import { sha256 } from 'multiformats/hashes/sha2'

/** The file in which a node keeps a large block. */
export async function blockFile(nodePath: string, bytes: Uint8Array): Promise<string> {
  const name = base32upper.encode((await sha256.digest(bytes)).bytes)
  return join(nodePath, 'blocks', name.slice(-2), `${name}.data`)
}

/** Changes four bytes of a block on a node's disk. @returns a function that tells whether the block is whole again */
export async function rot(nodePath: string, bytes: Uint8Array): Promise<() => Promise<boolean>> {
  const file = await blockFile(nodePath, bytes)
  await writeFile(file, Buffer.from(bytes).fill('rot!', 5000, 5004))
  return async () => (await readFile(file).catch(() => undefined))?.equals(bytes) === true
}
