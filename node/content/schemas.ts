import { z } from 'zod'
import { count } from '../http/shapes.ts'

const bytes = count.describe('Bytes')

export const addRow = z.object({ path: z.string(), cid: z.string(), size: bytes }).meta({ id: 'AddRow' })
export type AddRow = z.output<typeof addRow>

export const lsRow = z
  .object({ name: z.string(), cid: z.string(), type: z.enum(['file', 'directory', 'symlink']), size: bytes })
  .meta({ id: 'LsRow' })
export type LsRow = z.output<typeof lsRow>

export const statDocument = z
  .object({
    cid: z.string(),
    type: z.enum(['file', 'directory', 'raw', 'symlink']),
    size: bytes,
    dagSize: bytes.describe('With all blocks below'),
    blocks: count,
  })
  .meta({ id: 'StatDocument' })
export type StatDocument = z.output<typeof statDocument>

export const verifyRow = z
  .object({
    type: z.enum(['progress', 'damaged', 'missing', 'repaired', 'failed', 'end']),
    cid: z.string().exactOptional(),
    message: z.string().exactOptional(),
    blocks: count.describe('Looked at so far'),
    bytes,
    totalBlocks: count.exactOptional().describe('Of which `blocks` are looked at, as far as that is known'),
  })
  .meta({ id: 'VerifyRow' })
export type VerifyRow = z.output<typeof verifyRow>

export const repoStatDocument = z
  .object({
    blocks: count,
    usedBytes: bytes,
    quotaBytes: bytes,
    pins: z.object({ pinned: count, pinning: count, failed: count }),
    freeBytes: bytes.describe('Free for pins, with what gc would free'),
    path: z.string(),
    uses: z
      .object({
        pinBytes: bytes.describe('Held by pins other than those of epochs'),
        epochBytes: bytes.describe('Epochs that the node keeps as content by itself'),
        epochBudgetBytes: bytes.nullable().describe('The most that these may take; null without a limit'),
        unpinnedBytes: bytes.describe('Held by no pin; removed when a writer needs the room'),
      })
      .exactOptional()
      .describe('Who uses `usedBytes`; earlier releases do not tell'),
    beside: z
      .object({ chainBytes: bytes, cellBytes: bytes, journalBytes: bytes, databaseBytes: bytes })
      .exactOptional()
      .describe('The other stores of the node, which do not count towards the quota'),
  })
  .meta({ id: 'RepoStatDocument' })
export type RepoStatDocument = z.output<typeof repoStatDocument>

export const gcRow = z
  .object({
    done: z.boolean(),
    examined: count,
    removed: count,
    freedBytes: bytes,
    spared: count.describe('Of no pin, yet in use: an `add` or a pin under way, epochs that are not pinned yet'),
    sparedBytes: bytes,
    totalBlocks: count.exactOptional().describe('Of which `examined` are looked at, as far as that is known'),
  })
  .meta({ id: 'GcRow' })
export type GcRow = z.output<typeof gcRow>
