import type { PinStatusDocument } from '../schemas.ts'
import { kairos } from '../../../../protocols/shared/advice.ts'
import { forThisNode, type Io } from '../../../base/cli/io.ts'
import { totalOf } from '../copies/total-text.ts'
import { statusText, waitingText } from '../text.ts'
import { createStatusLine } from '../../../base/cli/progress.ts'

/** A holder that is away makes every pin fall short in the same way. */
const MAX_TABLES = 3

export interface Waiting {
  /** Converts a status for `--json`. By default the status is printed unchanged. */
  asRow?: (status: PinStatusDocument) => unknown
  /** Omits the final status. */
  isSilent?: boolean
}

/**
 * Follows each pin until its copies are held. It prints a line of progress, or each status under `--json`.
 * It ends with the final status of one pin or a summary of several, which say what is missing after an error.
 */
export async function showWaiting(
  io: Io,
  statuses: AsyncIterable<PinStatusDocument>,
  { asRow = (status) => status, isSilent = false }: Waiting = {},
): Promise<void> {
  const line = createStatusLine(io)
  const finals = new Map<string, PinStatusDocument>()
  const isText = !io.flags.json && !isSilent
  let last: string | undefined
  const endPin = async (): Promise<void> => {
    line.clear()
    if (last !== undefined && isText && io.flags.quiet) await io.write(`${last}\n`)
  }
  try {
    for await (const status of statuses) {
      if (last !== status.cid) await endPin()
      finals.set((last = status.cid), status)
      line.show(() => waitingText(status))
      if (io.flags.json && !isSilent) await io.row(asRow(status), () => '')
    }
  } finally {
    await endPin()
    if (last !== undefined && isText && !io.flags.quiet) await io.write(finalText(io, [...finals.values()]))
  }
}

function finalText(io: Io, all: PinStatusDocument[]): string {
  if (all.length === 1) return statusText(all[0]!, Date.now())
  const short = all.filter(isShort)
  const counts = [...new Set(all.map((status) => totalOf(status).held))].sort((a, b) => a - b)
  const each = `${counts.length > 1 ? `${counts[0]} to ` : ''}${counts.at(-1)} ${counts.at(-1) === 1 ? 'copy' : 'copies'}`
  if (short.length === 0) return `${all.length} pins are held, with ${each} each\n`
  // A wait that fails ends at the pin that has failed, so the last ones are shown.
  const tables = short.slice(-MAX_TABLES).map((status) => statusText(status, Date.now()))
  const rest = short.length > MAX_TABLES ? `; ${forThisNode(io, kairos('pin status'))} shows them all` : ''
  return `${tables.join('')}copies are missing for ${short.length} of ${all.length} pins${rest}\n`
}

function isShort(status: PinStatusDocument): boolean {
  const { held, planned } = totalOf(status)
  return held < planned || status.pinned < status.replicationMin
}
