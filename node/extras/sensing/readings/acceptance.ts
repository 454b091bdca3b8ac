import type { NodeContext } from '../../../base/host/node-context.ts'

/**
 * Reads the time that orders an erasure and the readings that a site accepts. It is the estimate of mesh time, because
 * `meshTime.now` lags behind after a long pause, and runs ahead after a correction.
 */
export function readAcceptanceMs({ meshTime, clock }: NodeContext): number {
  const estimateMs = meshTime.fromHost(clock.system())
  // Just after a suspend, only the machine's clock has counted the sleep.
  return Math.floor(Math.max(estimateMs, meshTime.boundMs() === Infinity ? clock.earliest() : 0))
}
