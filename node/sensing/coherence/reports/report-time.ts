import type { EarlyContext } from '../../../base/host/node-context.ts'

/** Peers ignore a report whose time is a minute off, so mesh time is used only while it is well within that. */
export function reportTime({ meshTime, clock }: EarlyContext): number {
  if (meshTime.boundMs() < 30_000) return Math.floor(meshTime.now())
  return clock.isUnconfirmed ? clock.likeliest() : clock.system()
}
