import type { showTime, TimeDocument } from '../../../../mesh/time-api/routes.ts'
import { get } from './api.ts'

const EXCHANGES = 5
const TIMEOUT_MS = 2000

/** The node's clock as this browser has measured it. */
export interface MeasuredTime {
  document: TimeDocument
  /** Mesh time minus `performance.now()`. */
  offsetMs: number
  /** The round trip of the quickest exchange. The offset is wrong by at most half of it. */
  delayMs: number
}

/** Measures the offset of this browser's monotonic clock from mesh time. The browser's time of day plays no part. */
export async function measureTime(signal?: AbortSignal): Promise<MeasuredTime> {
  const measured: MeasuredTime[] = []
  while (measured.length < EXCHANGES) {
    const asked = performance.now()
    const document = await get<typeof showTime>('/api/v1/time', {}, signal)
    const delayMs = performance.now() - asked
    measured.push({ document, delayMs, offsetMs: document.unixMs - asked - delayMs / 2 })
  }
  return measured.reduce((best, one) => (one.delayMs < best.delayMs ? one : best))
}

/**
 * When the present cycle of a rhythm began, in ms of `performance.now()`. Cycles are counted from the origin of mesh time,
 * so all pages agree on them. Without its node, a page uses the browser's clock.
 */
export async function cycleStart(cycleMs: number): Promise<number> {
  const measured = await measureTime(AbortSignal.timeout(TIMEOUT_MS)).catch(() => undefined)
  const now = performance.now()
  return now - ((measured === undefined ? Date.now() : now + measured.offsetMs) % cycleMs)
}
