/** The block store may drop whatever a device has fetched. A move needs the access lists, so a device keeps them in a file too. */
import { readFile } from 'node:fs/promises'
import * as dagCbor from '@ipld/dag-cbor'
import type { CID } from 'multiformats/cid'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { writeFileDurable } from '../../../../base/storage/files.ts'
import type { Lease } from '../../../../files/content/index.ts'
import { openAsNode, readVersion, type Get } from '../format/index.ts'

/** The blocks of a version without its tree. */
interface Spare {
  version: string
  blocks: [CID, Uint8Array][]
}

export async function saveSpare(node: NodeContext, file: string, version: string): Promise<void> {
  const spare: Spare = { version, blocks: [] }
  const get: Get = async (cid) => {
    const bytes = await node.content.stored(cid)
    if (bytes === undefined) throw new Error('the block is not stored')
    spare.blocks.push([cid, Uint8Array.from(bytes)])
    return bytes
  }
  await openAsNode(get, (await readVersion(get, version)).access, node.privateKey)
  await writeFileDurable(file, dagCbor.encode(spare))
}

/** Puts the blocks back into the store. @returns the version, or undefined if the file is missing or unreadable */
export async function restoreSpare(node: NodeContext, file: string, lease: Lease): Promise<string | undefined> {
  const spare = await readFile(file)
    .then((bytes) => dagCbor.decode<Spare>(bytes))
    .catch(() => undefined)
  for (const [cid, bytes] of spare?.blocks ?? []) await node.content.put(cid, bytes, lease)
  return spare?.version
}
