import { readFile, realpath, stat } from 'node:fs/promises'
import { contentPath, isNamed } from '../../../../protocols/shared/content-path.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Client } from '../../../base/cli/client.ts'
import { readSource } from '../../../base/cli/input.ts'
import type { Io } from '../../../base/cli/io.ts'
import { localEntries, writeTar } from '../../../files/content/index.ts'
import { BYTES_TYPE, TAR_TYPE } from '../../../base/http/route.ts'
import { addContent } from '../../../files/pins/index.ts'
import { encodeScript, isModule, packScript } from '../sandbox/index.ts'
import { MAX_PROGRAM_BYTES } from './spec.ts'

export const invalid = (message: string, hint: string): CodedError =>
  new CodedError('E_INVALID_INPUT', message, { hint })

/** Tells a local path from a CID or a name. A path that exists wins. */
export async function isLocal(given: string): Promise<boolean> {
  if (given === '-' || (await stat(given).catch(() => {})) !== undefined) return true
  if (isNamed(given) || contentPath(given) !== undefined) return false
  throw invalid(`${given} is not a file, a CID or a @name`, 'check the path')
}

/** Reads a WebAssembly module as it is, or packs a script. */
export async function readProgram(path: string): Promise<Uint8Array> {
  const stats = await stat(path).catch(() => {})
  if (!stats?.isFile() || stats.size > MAX_PROGRAM_BYTES)
    throw invalid(`${path} is not a file of at most 64 MiB`, 'give a .ts, .js or .wasm file')
  const bytes = await readFile(path)
  if (isModule(bytes)) return bytes
  if (path.endsWith('.wasm')) throw invalid(`${path} is not a WebAssembly module`, 'build it for WASI preview 1')
  return encodeScript(await packScript(path))
}

/** Adds local files to the node, and remembers their CIDs. */
export class Uploads {
  readonly cids: string[] = []
  readonly #client: Client
  readonly #io: Io

  constructor(client: Client, io: Io) {
    this.#client = client
    this.#io = io
  }

  async program(given: string): Promise<string> {
    if (!(await isLocal(given))) return given
    const bytes = await readProgram(given)
    return this.#add(BYTES_TYPE, new Blob([new Uint8Array(bytes)]).stream())
  }

  async input(given: string): Promise<string> {
    if (!(await isLocal(given))) return given
    const { signal } = this.#io
    if (given === '-' || !(await stat(given)).isDirectory()) return this.#add(BYTES_TYPE, readSource(this.#io, given))
    const options = { recursive: true, wrap: false, hidden: true, dereference: false, signal, note: this.#io.note }
    return this.#add(TAR_TYPE, writeTar(localEntries([await realpath(given)], options)))
  }

  async #add(type: string, chunks: AsyncIterable<Uint8Array>): Promise<string> {
    let root = ''
    for await (const row of this.#client.upload(addContent, { pin: false }, { type, chunks }))
      if ('size' in row) root = row.cid
    this.cids.push(root)
    return root
  }
}
