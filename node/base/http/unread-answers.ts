// A whole answer stays in memory until its client has read it, so all large answers share one budget.
import type { ServerResponse } from 'node:http'

export const LARGE_ANSWER_BYTES = 262_144
const BUDGET_BYTES = 64 * 1_048_576
/** Beyond the budget, a client that has read nothing for this long loses its connection. */
const SILENT_MS = 1000

/** The answer that has waited longest for its client comes first. */
const unread = new Map<ServerResponse, { bytes: number; readAtMs: number }>()
let unreadBytes = 0
let timer: NodeJS.Timeout | undefined

/** Yields an answer in parts, which shows whether its client still reads. */
export async function* inParts(body: Uint8Array, outgoing: ServerResponse): AsyncGenerator<Uint8Array> {
  unreadBytes += body.length
  try {
    for (let at = 0; at < body.length; at += LARGE_ANSWER_BYTES) {
      unread.delete(outgoing)
      unread.set(outgoing, { bytes: body.length, readAtMs: performance.now() })
      if (at === 0) keepBudget()
      yield body.subarray(at, at + LARGE_ANSWER_BYTES)
    }
  } finally {
    unread.delete(outgoing)
    unreadBytes -= body.length
  }
}

function keepBudget(): void {
  let excess = unreadBytes - BUDGET_BYTES
  for (const [outgoing, { bytes, readAtMs }] of unread) {
    if (excess <= 0 || performance.now() - readAtMs < SILENT_MS) break
    excess -= bytes
    outgoing.destroy()
  }
  clearTimeout(timer)
  if (excess > 0) timer = setTimeout(keepBudget, SILENT_MS).unref()
}
