import type { ComponentLogger, Libp2p } from '@libp2p/interface'
import { MemoryBlockstore } from 'blockstore-core'
import { MemoryDatastore } from 'datastore-core'
import { anySignal } from '../../../../../../protocols/shared/any-signal.ts'
import { CodedError } from '../../../../../../protocols/shared/errors.ts'
import { Cancels } from '../../../../../files/content/fetch/cancels.ts'
import { startBlockExchange } from '../../../../../files/content/helia.ts'
import { parsePath } from '../../../../../../protocols/shared/content-path.ts'
import { readFile } from '../../../../../files/content/read.ts'
import { searchBlock } from '../../../../../files/content/fetch/search.ts'
import { resolvePath } from '../../../../../files/content/tree.ts'
import type { Membership } from '../../../../../mesh/membership/membership.ts'
import { circleOf } from '../../../../../mesh/membership/of-cell.ts'

/** A file is held in memory until it is saved. */
const MAX_FILE_BYTES = 134_217_728
/** A fetch fails when no block arrives for this long. Several blocks are under way at once, and share a slow link. */
const BLOCK_MS = 30_000

/**
 * Gets a file from the mesh by bitswap; every block is checked by its hash. Blocks are here only as long as this takes.
 *
 * @param path - `CID[/path/in/it]`, in any spelling
 * @throws {CodedError} E_CID_INVALID, E_PATH_NOT_FOUND, E_IS_DIRECTORY, E_CONTENT_NOT_FOUND, E_FILE_TOO_LARGE
 */
export async function fetchFile(
  libp2p: Libp2p,
  membership: Membership,
  log: ComponentLogger,
  path: string,
): Promise<Blob> {
  const parsed = parsePath(path)
  const { helia, cellFirst } = await startBlockExchange({
    libp2p,
    datastore: new MemoryDatastore(),
    blockstore: new MemoryBlockstore(),
    search: { circleOf: (peer) => circleOf(membership, `${peer}`), dialHolders: () => undefined },
    filterFor: () => async () => false,
    log,
  })
  const cancels = new Cancels(libp2p, log.forComponent('kairos:content'))
  const late = new AbortController()
  let timer = setTimeout(() => late.abort(), BLOCK_MS)
  const get = async (cid: typeof parsed.root, signal: AbortSignal): Promise<Uint8Array> => {
    try {
      const { bytes } = await searchBlock(cid, { helia, cellFirst, cancels, signal: anySignal([signal, late.signal]) })
      clearTimeout(timer)
      timer = setTimeout(() => late.abort(), BLOCK_MS)
      return bytes
    } catch (error) {
      if (!late.signal.aborted) throw error
      throw new CodedError('E_CONTENT_NOT_FOUND', `nobody sent ${cid} within ${BLOCK_MS / 1000} s`, { cause: error })
    }
  }
  try {
    const { signal } = new AbortController()
    const parts: Uint8Array<ArrayBuffer>[] = []
    let size = 0
    for await (const part of readFile(await resolvePath(parsed, { get, signal }), { get, signal })) {
      size += part.byteLength
      if (size > MAX_FILE_BYTES)
        throw new CodedError('E_FILE_TOO_LARGE', `the file has more than ${MAX_FILE_BYTES / 1_048_576} MiB`, {
          hint: 'fetch it on a machine: kairos get',
        })
      parts.push(new Uint8Array(part))
    }
    return new Blob(parts)
  } finally {
    clearTimeout(timer)
    await helia.stop()
  }
}
