import { kairos } from '../../../protocols/shared/advice.ts'
import { describeGlobal, describeRow, describeSelf, formatT, type SyncOverview } from '../../sensing/coherence/index.ts'

export function describeOwnSync(sync: SyncOverview): string {
  return `${sync.self.tSync === null ? '' : `${formatT(sync.self.tSync)}, `}${describeSelf(sync)}`
}

/** Says what T_global is made from, and names the first node that is not in step. */
export function describeMeshSync(sync: SyncOverview): string {
  const source = sync.source === 'clocks' ? 'the machines’ clocks' : `the signal${sync.signal ? ` ${sync.signal}` : ''}`
  const [first, ...others] = sync.nodes.filter(({ state }) => state === 'out-of-step' || state === 'silent')
  const more = others.length === 0 ? '' : ` (${kairos('coherence')} names more)`
  const named = first === undefined ? '' : `; ${first.name} is ${describeRow(first)}${more}`
  const value = sync.signed === null ? '' : `${formatT(sync.signed.tGlobal)}, `
  return `${value}from ${source}: ${describeGlobal(sync)}${named}`
}
