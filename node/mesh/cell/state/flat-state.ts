// Earlier releases stored the state as one row for each entry. This file reads that format, and removes it.
import { z } from 'zod'
import { TreeBuilder, type Tree } from '../../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Database } from '../../../base/storage/database.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'

const STAMP_KEY = 'stamp'
const GENERATIONS = ['a', 'b'] as const
/** Batches were not synced. Each wrote its number into one of these slots, so that a lost batch can be noticed. */
const SLOTS = 65_536
const DELETED_PER_BATCH = 2000

const stampSchema = z.strictObject({
  version: z.literal(1),
  /** The incarnation of the log that this state belongs to. */
  incarnation: z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.byteLength === 16),
  generation: z.enum(GENERATIONS),
  sequence: z.int().min(0),
  /** Batches up to this number were superseded by a snapshot, so their slots are not checked. */
  since: z.int().min(0),
  applied: z.int().min(0),
})
type Stamp = z.infer<typeof stampSchema>
const stampCodec = defineCodec('cell state stamp', 65_536, stampSchema)

/**
 * Reads the whole state into memory, as the releases that wrote it did.
 *
 * @returns undefined if the database has no state of this format
 * @throws {CodedError} E_STORAGE_CORRUPT, E_TREE_ENTRY
 */
export async function readFlatState(database: Database): Promise<(Stamp & { tree: Tree }) | undefined> {
  const record = await database.sublevel('cell-state').get(STAMP_KEY)
  if (record === undefined) return undefined
  const stamp = decodeStamp(record)
  await checkSlots(database.sublevel('cell-state-slots'), stamp)
  const builder = new TreeBuilder()
  for await (const [key, value] of database.sublevel(`cell-state-${stamp.generation}`).entries())
    builder.add(keyOf(key), value)
  return { ...stamp, tree: builder.finish() }
}

/** The write after which no release reads the rows any longer. */
export function stampRemoval(database: Database): { sublevel: Sublevel; writes: Write[] } {
  return { sublevel: database.sublevel('cell-state'), writes: [{ type: 'del', key: STAMP_KEY }] }
}

/** Deletes the rows that have no stamp. The slots go last: from them an earlier release learns not to use the rest. */
export async function removeFlatState(database: Database, signal: AbortSignal): Promise<void> {
  for (const name of [...GENERATIONS, 'slots']) {
    const rows = database.sublevel(`cell-state-${name}`)
    let writes: Write[] = []
    let isEmpty = true
    for await (const key of rows.keys()) {
      isEmpty = false
      if (writes.push({ type: 'del', key }) < DELETED_PER_BATCH) continue
      if (signal.aborted) return
      await rows.batch(writes)
      writes = []
    }
    if (isEmpty) continue
    await rows.batch(writes)
    await database.compact(rows, Uint8Array.of(0), Uint8Array.of(0xff))
  }
}

async function checkSlots(slots: Sublevel, { sequence, since }: Stamp): Promise<void> {
  const oldest = Math.max(since, sequence - SLOTS)
  let found = 0
  for await (const [, value] of slots.entries()) {
    const number = Number(Buffer.from(value).readBigUInt64BE())
    if (number > sequence) throw corrupt(`it ends at batch ${sequence}, ${number} was written`)
    if (number > oldest) found++
  }
  if (found !== sequence - oldest) throw corrupt(`${sequence - oldest - found} of its batches are lost`)
}

function decodeStamp(record: Uint8Array): Stamp {
  try {
    return stampCodec.decode(record)
  } catch (cause) {
    throw corrupt('its stamp cannot be decoded', cause)
  }
}

function corrupt(what: string, cause?: unknown): CodedError {
  return new CodedError('E_STORAGE_CORRUPT', what, { cause })
}
