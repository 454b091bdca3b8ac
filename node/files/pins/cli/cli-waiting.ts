import type { PinStatusDocument } from '../schemas.ts'
import type { Io } from '../../../base/cli/io.ts'
import { statusText, waitingText } from '../text.ts'
import { createStatusLine } from '../../../base/cli/progress.ts'

export interface Waiting {
  /** Converts a status for `--json`. By default the status is printed unchanged. */
  asRow?: (status: PinStatusDocument) => unknown
  /** Omits the final status. */
  isSilent?: boolean
}

/**
 * Follows each pin until its copies are held. It prints a line of progress, or each status under `--json`.
 * It ends with the final status, which says what is missing after an error.
 */
export async function showWaiting(
  io: Io,
  statuses: AsyncIterable<PinStatusDocument>,
  { asRow = (status) => status, isSilent = false }: Waiting = {},
): Promise<void> {
  const line = createStatusLine(io)
  let last: PinStatusDocument | undefined
  const showLast = async (): Promise<void> => {
    line.clear()
    if (last !== undefined && !io.flags.json && !isSilent) await io.write(textOf(io, last))
  }
  try {
    for await (const status of statuses) {
      if (last !== undefined && last.cid !== status.cid) await showLast()
      last = status
      line.show(() => waitingText(status))
      if (io.flags.json && !isSilent) await io.row(asRow(status), () => '')
    }
  } finally {
    await showLast()
  }
}

function textOf({ flags }: Io, status: PinStatusDocument): string {
  return flags.quiet === undefined ? statusText(status, Date.now()) : `${status.cid}\n`
}
