/** A delta links to the new blocks of a commit with the raw codec, so that a pin holds them and descends no further. */
import { CID } from 'multiformats/cid'
import { z } from 'zod'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { decodeAs } from './access.ts'
import { cidOf, parseCid, RAW } from './unixfs.ts'

export const MAX_COMMIT_BLOCKS = 10_000
export const MAX_COMMIT_BYTES = 1_073_741_824
const DAG_CBOR = 0x71

export interface Delta {
  version: string
  previous: string | null
  blocks: string[]
}

const link = z.custom<CID>((value) => CID.asCID(value) !== null)
const blocks = z.array(link.refine(({ code }) => code === RAW)).max(MAX_COMMIT_BLOCKS + 1)
const codec = defineCodec(
  'folder delta',
  524_288,
  z.strictObject({ version: z.string().max(128), previous: link.nullable(), blocks }),
)

export function encodeDelta(delta: Delta): { cid: CID; bytes: Uint8Array } {
  const bytes = codec.encode({
    version: delta.version,
    previous: delta.previous === null ? null : parseCid(delta.previous),
    blocks: Array.from(new Set([delta.version, ...delta.blocks]), (cid) => CID.createV1(RAW, parseCid(cid).multihash)),
  })
  return { cid: cidOf(DAG_CBOR, bytes), bytes }
}

export function decodeDelta(bytes: Uint8Array): Delta {
  const delta = decodeAs(codec, bytes)
  return { version: delta.version, previous: delta.previous?.toString() ?? null, blocks: delta.blocks.map(String) }
}
