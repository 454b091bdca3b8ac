// An update restarts a node inside the pipe from its sensor, which has sent the names of its columns only once.
import { fstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { writeFileDurable } from '../../base/storage/files.ts'
import type { HeaderMemory } from './ingest/events.ts'

const FILE = 'stdin-header'

/** Keeps the header of standard input in the node's directory, for a later process that reads from the same pipe. */
export function pipeHeader(root: string, onError: (error: unknown) => void): HeaderMemory {
  const file = join(root, FILE)
  const pipe = (): string => `${fstatSync(0).dev}:${fstatSync(0).ino}\n`
  function noted(): string | undefined {
    try {
      const text = readFileSync(file, 'utf8')
      return text.startsWith(pipe()) ? text.slice(pipe().length) : undefined
    } catch {
      return undefined
    }
  }
  return {
    note: (header) => (async () => writeFileDurable(file, pipe() + header))().catch(onError),
    recall: noted,
  }
}
