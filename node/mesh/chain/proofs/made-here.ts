// The digests of the proofs that a node has made. They outlast the epochs and the validators in those proofs.
import { hash } from 'node:crypto'
import { appendFile, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { rename } from '../../../base/system/files.ts'

const FILES = ['proofs', 'proofs.old'] as const
const LINE_BYTES = 65
const KEPT_PROOFS = 100_000

export const digestOf = (proof: Uint8Array): string => hash('sha256', proof)

/** @param kept - at least this many of the newest proofs are remembered, and at most twice as many */
export async function remember(directory: string, proof: Uint8Array, kept = KEPT_PROOFS): Promise<void> {
  // A file of an administrator would lock the node's own user out.
  const { uid } = await stat(directory)
  if (uid !== (process.geteuid?.() ?? uid)) return
  const file = join(directory, FILES[0])
  await appendFile(file, `${digestOf(proof)}\n`, { mode: 0o600, flush: true })
  if ((await stat(file)).size >= kept * LINE_BYTES) await rename(file, join(directory, FILES[1]))
}

export async function isRemembered(directory: string, proof: Uint8Array): Promise<boolean> {
  const line = `${digestOf(proof)}\n`
  for (const name of FILES)
    if ((await readFile(join(directory, name), 'latin1').catch(() => '')).includes(line)) return true
  return false
}
