import { command } from '../../../protocols/shared/advice.ts'
import { pinOf, pins, type AgreedPin, type Tree } from '../../../consensus/cell-state/index.ts'
import { includesCell, MESH, type Offer, type Shared } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { sharesOfKind } from '../../mesh/shares/index.ts'
import { claimsOn, grantsOn, namesOfPin, OWNER, VERSIONS, type Grant } from '../pins/index.ts'

const OF_MESH: Shared = { kind: 'chain', name: 'members, T_sync, epochs and motions', audience: MESH, end: null }

/** Names and the share of everything have rows of their own. */
export function* listSharedContent({ cellState, clock }: NodeContext): Generator<Shared> {
  const { tree } = cellState!
  yield OF_MESH
  yield* sharesOfKind(tree, 'tenant')
  for (const pin of pins(tree)) for (const grant of grantsOn(tree, pin, clock.latest())) yield* rowsOf(tree, pin, grant)
}

/** Lists the pins that are shared with a cell, with the names of their files. The label of a pin stays in its cell. */
export function* listOffered({ cellState, clock }: NodeContext, cell: string): Generator<Offer> {
  const { tree } = cellState!
  for (const { name, audience } of sharesOfKind(tree, 'pin')) {
    const pin = includesCell(audience, cell) ? pinOf(tree, name) : undefined
    if (pin === undefined || !grantsOn(tree, pin, clock.latest()).some(({ reason }) => reason === 'pin')) continue
    const { fileName, added = {} } = namesOfPin(tree, pin)
    // Content that is also kept for something else may have its name from there, and that name is private.
    const isPlain =
      Object.keys(added).length <= 1 && claimsOn(tree, pin).every(({ by }) => by === OWNER || by === VERSIONS)
    const label = isPlain && fileName
    yield { kind: 'pin', name, ...(label && { label }) }
  }
}

function rowsOf(tree: Tree, pin: AgreedPin, { reason, audience }: Grant): Shared[] {
  const { cid, name } = pin
  const row = { kind: reason, name: cid, label: name || (namesOfPin(tree, pin).fileName ?? ''), audience }
  if (reason === 'pin') return [row]
  if (reason === 'public') return [{ ...row, audience: ['public'], end: command('pin add', [cid, '--no-public']) }]
  if (reason === 'copy') return [{ ...row, end: command('pin add', [cid, '--without', audience.join(',')]) }]
  if (reason === 'glyph') return [{ ...row, end: command('glyph share', [cid, 'none']) }]
  if (reason === 'snapshot') return [{ ...row, end: command('pin rm', [cid]) }]
  return reason === 'release' ? [{ ...row, end: null }] : []
}
