import { ByteReader } from './byte-reader.ts'
import { readLog } from './log-check.ts'

/** The contents of the database according to LevelDB's manifest. */
export interface Manifest {
  /** The oldest write-ahead log that is still needed; 0 in a database that was never opened to the end. */
  logNumber: number
  /** The number of the last write that the tables hold. */
  lastSequence: number
  /** The log that LevelDB began together with this manifest, and the number of the last write before it. */
  opened: Pick<Manifest, 'logNumber' | 'lastSequence'>
  /** By their numbers. */
  tables: Map<number, Table>
}

export interface Table {
  size: number
  /** Its first and its last key, each with the number of its write. */
  bounds: [Buffer, Buffer]
}

type Edited = Partial<Manifest> & Pick<Manifest, 'tables'>

/** The fields of a record, as in LevelDB's version_edit.cc. */
const TAG = { comparator: 1, log: 2, nextFile: 3, sequence: 4, pointer: 5, deleted: 6, added: 7, previousLog: 9 }

/** @returns undefined for a manifest that is damaged. A torn last record is left out, as LevelDB leaves it out. */
export function readManifest(bytes: Buffer): Manifest | undefined {
  const { records, damagedAt } = readLog(bytes)
  const edited: Edited = { tables: new Map() }
  try {
    for (const record of records) {
      for (const reader = new ByteReader(record); !reader.isDone;) edit(edited, reader)
      const { logNumber, lastSequence } = edited
      if (logNumber !== undefined && lastSequence !== undefined) edited.opened ??= { logNumber, lastSequence }
    }
  } catch {
    return undefined
  }
  return damagedAt === undefined && edited.opened !== undefined ? (edited as Manifest) : undefined
}

/** A record lists deleted tables before added ones, so a table that moves to another level stays. */
function edit(manifest: Edited, reader: ByteReader): void {
  const tag = reader.varint()
  if (tag === TAG.comparator) return void reader.string()
  // A file number, a sequence number or a level.
  const number = reader.varint()
  if (tag === TAG.log) manifest.logNumber = number
  else if (tag === TAG.sequence) manifest.lastSequence = number
  else if (tag === TAG.pointer) reader.string()
  else if (tag === TAG.deleted) manifest.tables.delete(reader.varint())
  else if (tag === TAG.added)
    manifest.tables.set(reader.varint(), { size: reader.varint(), bounds: [reader.string(), reader.string()] })
  else if (tag !== TAG.nextFile && tag !== TAG.previousLog) throw new RangeError(`unknown tag ${tag}`)
}
