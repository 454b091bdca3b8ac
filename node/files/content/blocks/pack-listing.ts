import type { CID } from 'multiformats/cid'
import { findRecords, type RecordHead } from './pack-format.ts'
import { scanHeaders } from './pack-scan.ts'
import { weigh, type Packs } from './packs.ts'
import { isSamePlace } from './row.ts'

export interface PackedBlock {
  cid: CID
  bytes: number
  offset: number
}

/**
 * Lists the blocks of a pack in their order on the disk, without checking them. The index has no such order, so this
 * reads the headers of the records.
 *
 * @returns undefined unless these are all blocks that the index counts in the pack
 */
export async function listPack(packs: Packs, pack: number): Promise<PackedBlock[] | undefined> {
  const [live, blocks] = [packs.entries.get(pack)?.live, [] as PackedBlock[]]
  if (live === 0) return blocks
  for (const { cid, size, place } of await readHeads(packs, pack))
    if (isSamePlace((await packs.row(cid.multihash.bytes))?.place, place))
      blocks.push({ cid, bytes: size, offset: place.offset })
  const found = blocks.reduce((sum, { bytes }) => sum + weigh(bytes), 0)
  return found === live && found === packs.entries.get(pack)?.live ? blocks : undefined
}

async function readHeads({ files }: Packs, pack: number): Promise<RecordHead[]> {
  const headers = await scanHeaders(files, pack)
  if (headers !== undefined) return headers.records
  const { file } = await files.readAll(pack)
  return findRecords(pack, file, [0, file.length], async () => false)
}
