// Releases before 1d45bbe stored the cell's state as one row for each entry.
import { z } from 'zod'
import { TreeBuilder, type Tree } from '../../../../consensus/cell-state/index.ts'
import { defineCodec } from '../../../../protocols/shared/codec.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Database } from '../../../base/storage/database.ts'
import type { Sublevel, Write } from '../../../base/storage/sublevel.ts'
import { StateStore } from '../../../mesh/cell/state/state-store.ts'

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

/** The rows are the state for as long as they have their stamp. @throws {CodedError} E_STORAGE_CORRUPT */
export async function migrate(database: Database, directory: string): Promise<void> {
  const stamps = database.sublevel('cell-state')
  const record = await stamps.get(STAMP_KEY)
  if (record !== undefined) {
    const stamp = decodeStamp(record)
    if (stamp.applied > 0) await saveTree(database, directory, stamp)
    await stamps.del(STAMP_KEY)
  }
  await removeRows(database)
}

async function saveTree(database: Database, directory: string, stamp: Stamp): Promise<void> {
  const tree = await readTree(database, stamp)
  // A head is left from an interrupted run, or is older than the rows because the node was taken back since.
  await database.sublevel('tree-meta').del('head')
  // A failure is thrown as well, so nobody needs to be told.
  const store = await StateStore.open({ database, directory, onFatal: () => undefined }, stamp.incarnation)
  await store.save(tree, stamp.applied).finally(() => store.close())
}

/** Reads the whole state into memory, as the releases that wrote it did. */
async function readTree(database: Database, stamp: Stamp): Promise<Tree> {
  await checkSlots(database.sublevel('cell-state-slots'), stamp)
  const builder = new TreeBuilder()
  try {
    for await (const [key, value] of database.sublevel(`cell-state-${stamp.generation}`).entries())
      builder.add(keyOf(key), value)
    return builder.finish()
  } catch (error) {
    throw codeOf(error) === 'E_TREE_ENTRY' ? corrupt(messageOf(error), error) : error
  }
}

async function removeRows(database: Database): Promise<void> {
  for (const name of [...GENERATIONS, 'slots']) {
    const rows = database.sublevel(`cell-state-${name}`)
    let writes: Write[] = []
    let isEmpty = true
    for await (const key of rows.keys()) {
      isEmpty = false
      if (writes.push({ type: 'del', key }) < DELETED_PER_BATCH) continue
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
  return new CodedError('E_STORAGE_CORRUPT', `the stored state of the cell is damaged: ${what}`, { cause })
}
