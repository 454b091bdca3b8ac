import { pinOf } from '../../../consensus/cell-state/index.ts'
import type { Offer } from '../../base/host/audience.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ownWork } from '../../base/http/caller.ts'
import { grantsOn, readsOf } from '../../files/pins/index.ts'

const PAGE = 1000

/** Lists the shared glyphs, which every cell may read. */
export async function listOffered({ cellState, operations, api }: NodeContext): Promise<Offer[]> {
  const offers: Offer[] = []
  for (let after: string | null | undefined; after !== null && offers.length <= PAGE;) {
    const page = { limit: PAGE, ...(after !== undefined && { after }) }
    const { pins, next } = await readsOf(operations.pins, true).list(
      { metadata: { type: 'glyph' } },
      page,
      ownWork(api.stopping),
    )
    const { tree } = cellState!
    for (const { cid, name } of pins)
      if (grantsOn(tree, pinOf(tree, cid)).some(({ reason }) => reason === 'glyph'))
        offers.push({ kind: 'glyph', name: cid, label: name })
    after = next
  }
  return offers
}
