/** Where a node has no Unix socket, a caller shows that it can reach the node's directory by leaving a file there. */
import { hash } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { writeFileDurable } from '../../../base/storage/files.ts'

const fileIn = (directory: string): string => join(directory, 'trust.request')

/** The file names one root of trust, so nobody can use it meanwhile for another. */
export async function withProof<T>(directory: string, root: string, work: () => Promise<T>): Promise<T> {
  await writeFileDurable(fileIn(directory), hash('sha256', root), { mode: 0o644 })
  return work().finally(() => rm(fileIn(directory), { force: true }))
}

/** A proof counts once. */
export async function takeProof(directory: string, root: string): Promise<boolean> {
  if ((await readFile(fileIn(directory), 'utf8').catch(() => '')) !== hash('sha256', root)) return false
  await rm(fileIn(directory), { force: true })
  return true
}
