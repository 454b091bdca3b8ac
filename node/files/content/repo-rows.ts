import { EXIT } from '../../base/host/error-kinds.ts'
import type { AffectedPin, GcRow, VerifyRow } from './schemas.ts'
import type { Io } from '../../base/cli/io.ts'
import { createStatusLine, percent, rate } from '../../base/cli/progress.ts'
import { humanSize, printable } from '../../base/cli/text.ts'

/** Shows what is wrong as it is found; exit code 5 when something is and was not repaired. */
export async function showVerify(io: Io, rows: AsyncIterable<VerifyRow>): Promise<void> {
  const line = createStatusLine(io)
  const started = performance.now()
  let open = 0
  let last: VerifyRow | undefined
  for await (const row of rows) {
    last = row
    if (row.type === 'damaged' || row.type === 'missing') open++
    if (row.type === 'repaired') open--
    line.show(() => checkedText(row, started))
    if (row.type === 'progress' && !io.flags.json) continue
    line.clear()
    if (row.type !== 'end' || io.flags.json) await io.row(row, () => verifyText(row))
  }
  line.clear()
  if (open > 0) io.exitCode = EXIT.unhealthy
  if (last === undefined || io.flags.json) return
  for (const pin of open > 0 ? (last.affected ?? []) : []) await io.write(`affected: ${formatAffected(pin)}\n`)
  await io.write(`${summary(last, open)}\n`)
}

export function formatAffected({ cid, name, files, isPartial }: AffectedPin): string {
  const paths = files.length === 0 ? '' : ` (${files.join(', ')}${isPartial ? ' and perhaps more' : ''})`
  return printable(`the pin ${cid}${name && ` "${name}"`}${paths}`)
}

function checkedText({ blocks, bytes, totalBlocks }: VerifyRow, started: number): string {
  const part = [percent(blocks, totalBlocks), `${blocks} blocks checked`].filter((text) => text !== '').join(', ')
  return `${part}, ${humanSize(bytes)}, ${humanSize(rate(bytes, started))}/s`
}

function verifyText({ type, cid = '', message }: VerifyRow): string {
  const why = message === undefined ? '' : `: ${message}`
  return printable(`${type === 'failed' ? 'not repaired' : type} ${cid}${why}`)
}

function summary({ blocks, bytes }: VerifyRow, open: number): string {
  const verdict = open === 0 ? 'all is well' : `${open} ${open === 1 ? 'is' : 'are'} damaged or missing`
  return `${blocks} blocks checked, ${humanSize(bytes)}: ${verdict}`
}

export async function showGc(io: Io, rows: AsyncIterable<GcRow>): Promise<void> {
  const line = createStatusLine(io)
  const started = performance.now()
  for await (const row of rows) {
    line.show(() => gcProgress(row, started))
    if (!row.done && !io.flags.json) continue
    line.clear()
    await io.row(row, () => gcText(row))
  }
}

function gcProgress({ examined, freedBytes, removedBytes = freedBytes, totalBlocks }: GcRow, started: number): string {
  const part = [percent(examined, totalBlocks), `${examined} blocks examined`].filter((text) => text !== '').join(', ')
  return `${part}, ${Math.round(rate(examined, started))}/s, ${humanSize(removedBytes)} removed`
}

function gcText({ examined, removed, removedBytes = 0, freedBytes, spared, sparedBytes, hasRemains }: GcRow): string {
  const later =
    removedBytes > freedBytes && !hasRemains
      ? `; another ${humanSize(removedBytes - freedBytes)} are freed when their packs are rewritten`
      : ''
  const inUse = spared === 0 ? '' : `; ${spared} of no pin yet, ${humanSize(sparedBytes)}, are in use`
  const remains = hasRemains
    ? '; the disk has too little room to erase the small ones, so free some space and repeat the command'
    : ''
  return `${removed} of ${examined} blocks removed, ${humanSize(freedBytes)} freed${later}${inUse}${remains}`
}
