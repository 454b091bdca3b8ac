import { CID } from 'multiformats/cid'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import * as steps from './index-transactions.ts'
import type { Ledger } from './ledger.ts'
import { pagesOfKeys } from './pages.ts'
import * as rows from './records.ts'
import type { PinStore } from './types.ts'

export interface RecheckInit {
  sublevel: Sublevel
  ledger: Ledger
  store: Pick<PinStore, 'has'>
  now: () => number
  onBroken: (root: CID) => void
}

/**
 * Compares every pin with a store that may have lost any number of blocks. A pin that lacks one becomes `failed`, and
 * fetches what it lacks when it is pinned again. Nothing else may change pins meanwhile.
 *
 * @returns how many pins lack a block
 */
export async function recheckPins(init: RecheckInit, signal: AbortSignal): Promise<number> {
  let broken = 0
  for await (const keys of pagesOfKeys(init.sublevel, rows.allPins(), signal)) {
    const lacking = await Promise.all(keys.map((key) => recheckPin(init, rows.keyEnd(key).slice(), signal)))
    broken += lacking.filter(Boolean).length
  }
  return broken
}

async function recheckPin(
  { sublevel, ledger, store, now, onBroken }: RecheckInit,
  root: Uint8Array,
  signal: AbortSignal,
) {
  let isLacking = false
  for await (const keys of pagesOfKeys(sublevel, rows.membersOf(root), signal)) {
    const lost: CID[] = []
    for (const cid of keys.map((key) => rows.cidOf(rows.keyEnd(key, root).slice())))
      if (!(await store.has(cid))) lost.push(cid)
    if (lost.length === 0) continue
    isLacking = true
    const error = { code: 'E_BLOCK_CORRUPT', message: `its block ${lost[0]} was lost when the block store was damaged` }
    await ledger.run(async (tx) => {
      for (const cid of lost) await steps.lose(tx, root, cid, { state: 'failed', since: now(), error })
    })
  }
  if (isLacking) onBroken(CID.decode(root))
  return isLacking
}
