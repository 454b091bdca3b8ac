import { CID } from 'multiformats/cid'
import { isMemoryPin, pinOf } from '../../../consensus/cell-state/index.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { claimDocumentOf, claimsOn, isEpochPin, namesOn, splitFileName, type PinDocument } from '../pins/index.ts'

const PAGE = 1000

/** Something for which pins are kept. */
export interface Holder {
  kind: string
  name: string
}

/** A pin of this node's store, with all that it is kept for. A holder of the kind `pin` has only this pin. */
export interface HeldPin {
  cid: CID
  holders: Holder[]
}

interface Described extends Pick<PinDocument, 'name' | 'metadata' | 'fileName' | 'added'> {
  claims?: readonly { kind: string; id?: string }[]
}

/** Yields the pins that this node holds. It needs no quorum, and asks no other node. */
export async function* heldPins(node: NodeContext, asker: Asker): AsyncGenerator<HeldPin> {
  const describe = await describerOf(node, asker)
  for (let after: string | undefined; ; asker.signal.throwIfAborted()) {
    const page = await node.content.local.list({ limit: PAGE, ...(after !== undefined && { after }) })
    for (const { cid } of page) yield { cid: CID.parse(cid), holders: holdersOf(describe(cid)) }
    if (page.length < PAGE) return
    after = page.at(-1)!.cid
  }
}

async function describerOf({ cellState, operations }: NodeContext, asker: Asker) {
  if (cellState !== undefined) {
    return (cid: string): Described | undefined => {
      const pin = pinOf(cellState.tree, cid)
      if (pin === undefined) return undefined
      const claims = claimsOn(cellState.tree, pin).map(claimDocumentOf)
      // All versions with this content share one claim.
      const names = Array.from(namesOn(cellState.tree, cid), ({ name }) => ({ kind: 'name', id: name }))
      const others = claims.filter(({ kind }) => kind !== 'versions')
      return { name: pin.name, ...splitFileName(pin.metadata), claims: [...others, ...names] }
    }
  }
  const own = new Map<string, Described>()
  for (let after: string | null | undefined; after !== null;) {
    const page = await operations.pins.list({ local: true }, { limit: PAGE, ...(after && { after }) }, asker)
    for (const pin of page.pins) own.set(pin.cid, pin)
    after = page.next
  }
  return (cid: string): Described | undefined => own.get(cid)
}

function holdersOf(pin: Described | undefined): Holder[] {
  const holders = (pin?.claims ?? [{ kind: 'owner' }]).flatMap(({ kind, id = '' }): Holder | Holder[] => {
    if (kind === 'host') return { kind: 'tenant', name: id.split('/')[0]! }
    if (kind !== 'owner') return { kind, name: id }
    if (isEpochPin(pin) || isMemoryPin(pin)) return { kind: isEpochPin(pin) ? 'epochs' : 'memory', name: '' }
    // Outside a cell, and until a cell knows versions, a pin notes the names under which it was added.
    const names = Object.keys(pin?.added ?? {}).concat(pin?.fileName ?? [])
    return names.length > 0 ? names.map((name) => ({ kind: 'name', name })) : { kind: 'pin', name: pin?.name ?? '' }
  })
  return [...new Map(holders.map((holder) => [keyOfHolder(holder), holder])).values()]
}

export const keyOfHolder = ({ kind, name }: Holder): string => `${kind} ${name}`
