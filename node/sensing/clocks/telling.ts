import type { EarlyContext } from '../../base/host/node-context.ts'
import type { ClockBoard } from './board.ts'
import { judgeSelf } from './rows.ts'
import { fingerprint } from './voucher.ts'

const Q30_ONE = 2 ** 30

/** Returns a function that publishes the event `clocks` if this node's state or the signed value has changed. */
export function createTeller(node: EarlyContext, board: ClockBoard): () => void {
  const { chain, events } = node
  let told: string | undefined
  return () => {
    if (!chain.isCurrent) return
    const { tSync, state, offsetMs } = judgeSelf(node, board)
    const header = chain.last?.block.header
    // A node that has never had anything to compare with has nothing to record.
    if (told === undefined && tSync === null && header?.clocks === undefined) return
    const news = `${state} ${fingerprint(header?.clocks)}`
    if (news === told) return
    told = news
    const { clocks } = chain.summary()
    events.publish('clocks', { tSync, state, offsetMs, signed: clocks ? { epoch: header!.height, ...clocks } : null })
  }
}

/** A value that is not known has no sample, so that no rule mistakes it for 0. */
export function registerMetrics(node: EarlyContext, board: ClockBoard): void {
  const { gauge } = node.metrics
  const gauges = [
    gauge('kairos_clocks_sync_ratio', 'T_sync of the clock of this machine'),
    gauge('kairos_clocks_offset_seconds', 'How far this clock is ahead of what it is compared with'),
    gauge('kairos_clocks_global_ratio', 'T_global of the clocks in the last epoch'),
    gauge('kairos_clocks_locked_ratio', '1 when the last epoch has two thirds of the clocks in step'),
    gauge(
      'kairos_clocks_out_of_step_count',
      'Voters whose clocks are out of step, unknown or silent in the last epoch',
    ),
  ]
  node.metrics.beforeScrape(() => {
    const { tSync, offsetMs } = judgeSelf(node, board)
    const signed = node.chain.last?.block.header.clocks
    const values = [
      tSync,
      offsetMs === null ? null : offsetMs / 1000,
      ...(signed ? [signed.t / Q30_ONE, Number(signed.locked), signed.voters[1] - signed.voters[0]] : []),
    ]
    for (const [at, one] of gauges.entries()) {
      const value = values[at]
      if (typeof value === 'number') one.set(value)
      else one.remove()
    }
  })
}
