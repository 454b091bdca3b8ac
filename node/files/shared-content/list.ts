import { command } from '../../../protocols/shared/advice.ts'
import { pins, type AgreedPin, type Tree } from '../../../consensus/cell-state/index.ts'
import { MESH, type Shared } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { sharesOfKind } from '../../mesh/shares/index.ts'
import { grantsOn, namesOfPin, type Grant } from '../pins/index.ts'

const OF_MESH: Shared = { kind: 'chain', name: 'members, T_sync, epochs and motions', audience: MESH, end: null }

/** Names and the share of everything have rows of their own. */
export function* listSharedContent({ cellState, clock }: NodeContext): Generator<Shared> {
  const { tree } = cellState!
  yield OF_MESH
  yield* sharesOfKind(tree, 'tenant')
  for (const pin of pins(tree)) for (const grant of grantsOn(tree, pin, clock.latest())) yield* rowsOf(tree, pin, grant)
}

function rowsOf(tree: Tree, pin: AgreedPin, { reason, audience }: Grant): Shared[] {
  const { cid, name } = pin
  const row = { kind: reason, name: cid, label: name || (namesOfPin(tree, pin).fileName ?? ''), audience }
  if (reason === 'pin') return [row]
  if (reason === 'public') return [{ ...row, audience: ['public'], end: command('pin add', [cid, '--no-public']) }]
  if (reason === 'copy') return [{ ...row, end: command('pin add', [cid, '--without', audience.join(',')]) }]
  if (reason === 'glyph' || reason === 'snapshot') return [{ ...row, end: command('pin rm', [cid]) }]
  return reason === 'release' ? [{ ...row, end: null }] : []
}
