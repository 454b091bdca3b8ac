import { z } from 'zod'
import { count, staleMark } from '../../base/http/shapes.ts'

const bytes = count.describe('Bytes')

export const addRow = z
  .object({
    path: z.string(),
    cid: z.string(),
    size: bytes,
    dagSize: bytes
      .exactOptional()
      .describe('Includes all linked blocks; present with cidVersion, rawLeaves or chunker'),
  })
  .meta({ id: 'AddRow' })
export type AddRow = z.output<typeof addRow>

const attributes = {
  mode: count.exactOptional().describe('The permission bits, if they are stored'),
  mtime: z.string().exactOptional().describe('The time of modification in Unix seconds, if it is stored'),
}

export const lsRow = z
  .object({
    name: z.string(),
    cid: z.string(),
    type: z.enum(['file', 'directory', 'symlink']),
    size: bytes,
    ...attributes,
  })
  .meta({ id: 'LsRow' })
export type LsRow = z.output<typeof lsRow>

export const treeEntry = z
  .object({
    type: lsRow.shape.type,
    cid: z.string().exactOptional().describe('Absent only for an entry of a local directory'),
    size: bytes,
    link: z.string().exactOptional().describe('Where a symbolic link leads'),
    ...attributes,
  })
  .meta({ id: 'TreeEntry' })
export type TreeEntry = z.output<typeof treeEntry>

const pathInTree = z.string().describe('The path below the root, which itself has the empty path')

export const diffRow = z
  .object({
    change: z.enum(['added', 'changed', 'removed', 'renamed']),
    path: pathInTree,
    from: z.string().exactOptional().describe('The earlier path of a renamed file'),
    before: treeEntry.exactOptional(),
    after: treeEntry.exactOptional(),
  })
  .meta({ id: 'DiffRow' })
export type DiffRow = z.output<typeof diffRow>

/** A path whose entry differs between two trees. */
export type Change = Pick<DiffRow, 'path' | 'before' | 'after'>

export const treeRow = z
  .object({
    path: pathInTree,
    entry: treeEntry.exactOptional().describe('Absent if the path was removed, with all that lay below it'),
    isPartial: z.boolean().exactOptional().describe('The entries of this directory that have no row are as in `since`'),
  })
  .meta({ id: 'TreeRow' })
export type TreeRow = z.output<typeof treeRow>

export const statDocument = z
  .object({
    cid: z.string(),
    type: z.enum(['file', 'directory', 'raw', 'symlink']),
    size: bytes,
    dagSize: bytes.describe('Includes all linked blocks'),
    blocks: count,
    ...attributes,
    stale: staleMark,
  })
  .meta({ id: 'StatDocument' })
export type StatDocument = z.output<typeof statDocument>

const affectedPin = z.object({
  cid: z.string(),
  name: z.string(),
  files: z.array(z.string()).describe('The paths below the pin that lack a block'),
  isPartial: z.boolean().describe('Further files may be affected'),
})
export type AffectedPin = z.output<typeof affectedPin>

const scrubProgress = z.object({
  state: z.enum(['running', 'waiting', 'paused', 'off']),
  checkedBlocks: count.describe('In the running pass, or else in the last one'),
  checkedBytes: bytes,
  finished: z.string().nullable().describe('When the last pass ended'),
  next: z.string().nullable().describe('When the next pass begins'),
})
export type ScrubProgress = z.output<typeof scrubProgress>

export const verifyRow = z
  .object({
    type: z.enum(['progress', 'damaged', 'missing', 'repaired', 'failed', 'end']),
    cid: z.string().exactOptional(),
    message: z.string().exactOptional(),
    blocks: count.describe('Number checked so far'),
    bytes,
    totalBlocks: count.exactOptional().describe('Total number of blocks to check, as far as it is known'),
    affected: z.array(affectedPin).exactOptional().describe('In the last row: the pins that still lack blocks'),
  })
  .meta({ id: 'VerifyRow' })
export type VerifyRow = z.output<typeof verifyRow>

export const repoStatDocument = z
  .object({
    blocks: count,
    usedBytes: bytes,
    quotaBytes: bytes,
    pins: z.object({ pinned: count, pinning: count, failed: count }),
    freeBytes: bytes.describe('Space available for pins, including what garbage collection would free'),
    roomBytes: bytes.exactOptional().describe('As `freeBytes`, but also limited by the free space of the disk'),
    path: z.string(),
    uses: z
      .object({
        pinBytes: bytes.describe('Held by pins other than those of epochs'),
        epochBytes: bytes.describe('Epochs that the node pins automatically'),
        epochBudgetBytes: bytes.nullable().describe('The most space that these epochs may use; null without a limit'),
        unpinnedBytes: bytes.describe('Unpinned blocks, which are removed when space is needed'),
      })
      .exactOptional()
      .describe('Breakdown of `usedBytes`'),
    beside: z
      .object({ chainBytes: bytes, cellBytes: bytes, journalBytes: bytes, databaseBytes: bytes })
      .exactOptional()
      .describe('The other stores of the node, which do not count towards the quota'),
    scrub: scrubProgress.exactOptional(),
    damage: z
      .object({ found: count, healed: count, last: z.string() })
      .exactOptional()
      .describe('Counts of damaged blocks, if one was found in the last week'),
  })
  .meta({ id: 'RepoStatDocument' })
export type RepoStatDocument = z.output<typeof repoStatDocument>

export const gcRow = z
  .object({
    done: z.boolean(),
    examined: count,
    removed: count,
    removedBytes: bytes.exactOptional().describe('Size of the removed blocks, which no longer count towards the quota'),
    freedBytes: bytes.describe(
      'Space that was returned to the disk. That of a block returns when its pack is rewritten or removed',
    ),
    spared: count.describe(
      'Unpinned blocks that are in use: by an `add` or a pin in progress, or by epochs that are not pinned yet',
    ),
    sparedBytes: bytes,
    hasRemains: z.boolean().exactOptional().describe('The disk had too little room to erase all removed blocks'),
    totalBlocks: count.exactOptional().describe('Total number of blocks to examine, as far as it is known'),
  })
  .meta({ id: 'GcRow' })
export type GcRow = z.output<typeof gcRow>
