import { MAX_PINS_AT_ONCE } from '../../../../consensus/cell-state/index.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { followedSchema, follows, MAX_FOLLOWS } from '../follow-commands.ts'
import type { ClaimEdit } from '../claims/claim-edit.ts'
import { ADDING } from '../claims/claims.ts'
import { editClaims, type Proposer } from '../claims/claim-writer.ts'
import { pinCidOfText } from '../documents.ts'
import { ImportTotals, refusedRow, withImportedLine, type ImportedLine, type ImportNote } from './imported-pin.ts'
import type { PinImportRow, PinRefusedRow, PinRewrite } from '../schemas.ts'
import type { PinImportLine } from '../types.ts'

/** How many batches are under way at once. */
const IMPORT_AHEAD = 8

/** A batch that the cell was asked to pin. */
interface Sent {
  batch: readonly ImportedLine[]
  notes: Promise<ImportNote[]>
}

type Importer = Proposer & { now: () => number }

/** Sends the pins of a file in batches, some at a time, and tells their outcomes in the order of the file. */
export async function* importIntoCell(
  proposer: Importer,
  lines: AsyncIterable<PinImportLine>,
  rewrite: PinRewrite,
  signal: AbortSignal,
): AsyncGenerator<PinImportRow> {
  const totals = new ImportTotals()
  const underWay: Sent[] = []
  const rowsOf = async function* ({ batch, notes }: Sent): AsyncGenerator<PinImportRow> {
    totals.count(batch.length, await notes)
    yield* await notes
    yield { type: 'progress', imported: totals.imported }
  }
  await proposer.cell.read()
  try {
    for await (const batch of batchesOf(lines, signal)) {
      if (!Array.isArray(batch)) {
        totals.count(1, [batch])
        yield batch
        continue
      }
      // A later line for the same CID must see the pin of the earlier one, or it could shorten it.
      const cids = new Set(batch.map(({ cid }) => cid))
      while (underWay.some((sent) => sent.batch.some(({ cid }) => cids.has(cid)))) yield* rowsOf(underWay.shift()!)
      const notes = send(proposer, batch, rewrite)
      // The import awaits it later, or never when an earlier batch fails.
      notes.catch(() => undefined)
      if (underWay.push({ batch, notes }) === IMPORT_AHEAD) yield* rowsOf(underWay.shift()!)
    }
    for (const sent of underWay) yield* rowsOf(sent)
    yield totals.end()
  } finally {
    await Promise.allSettled(underWay.map(({ notes }) => notes))
  }
}

/** The cell takes all of a batch or nothing. When it refuses a batch, each line is sent alone. */
async function send(proposer: Importer, batch: readonly ImportedLine[], rewrite: PinRewrite): Promise<ImportNote[]> {
  try {
    return await editClaims(proposer, (edit) =>
      batch.flatMap((line) => planLine(edit, line, rewrite, proposer.now()) ?? []),
    )
  } catch (error) {
    if (isOfTheCell(error)) throw error
    if (batch.length === 1) return [refusedRow(batch[0]!.line, batch[0]!.cid, error)]
    const byCid = [...Map.groupBy(batch, ({ cid }) => cid).values()].map(async (same) => {
      const notes: ImportNote[] = []
      for (const line of same) notes.push(...(await send(proposer, [line], rewrite)))
      return notes
    })
    return (await Promise.all(byCid)).flat().sort((a, b) => a.line - b.line)
  }
}

function planLine(edit: ClaimEdit, line: ImportedLine, rewrite: PinRewrite, now: number): ImportNote | undefined {
  const { cid } = line
  const before = edit.get(cid)
  // A name that the cell follows at another version stays there.
  const follow = (name: string): boolean => {
    if (!followedSchema.safeParse(name).success) return false
    // A cell may have far more names than it can follow. The owner gets the claims of the others.
    if (edit.follow(name) === undefined && follows.use(edit.tree).keys >= MAX_FOLLOWS) return false
    if (edit.follow(name) === undefined) edit.startFollowing(name, cid)
    const { held, next } = edit.follow(name)!
    return held === cid || next === cid
  }
  const { pin, note } = withImportedLine(before, line, { now, rewrite, follow, standIn: ADDING })
  if (pin !== before) edit.put(cid, pin)
  return note
}

/** Yields the pins of a file in batches, and each line that is not a pin as soon as it is read. */
async function* batchesOf(
  lines: AsyncIterable<PinImportLine>,
  signal: AbortSignal,
): AsyncGenerator<ImportedLine[] | PinRefusedRow> {
  let batch: ImportedLine[] = []
  for await (const given of lines) {
    signal.throwIfAborted()
    if (given.type === 'refused') {
      yield given
      continue
    }
    batch.push({ line: given.line, cid: pinCidOfText(given.pin.cid), row: given.pin })
    if (batch.length < MAX_PINS_AT_ONCE) continue
    yield batch
    batch = []
  }
  if (batch.length > 0) yield batch
}

/** The cell itself cannot take commands now, so all other pins would fail, too. */
function isOfTheCell(error: unknown): boolean {
  return /^E_(NO_QUORUM|OUTCOME_UNKNOWN|CELL_BUSY|STOPPING|STATE_FULL)$/.test(codeOf(error))
}
