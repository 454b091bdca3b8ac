import type { CID } from 'multiformats/cid'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import * as steps from './index-transactions.ts'
import type { Ledger } from './ledger.ts'
import { pagesOfKeys } from './pages.ts'
import * as rows from './records.ts'
import type { PinStore } from './types.ts'

export interface RecheckInit {
  sublevel: Sublevel
  ledger: Ledger
  store: Pick<PinStore, 'has' | 'isSearching' | 'isComparing' | 'confirm'>
  now: () => number
}

/** Yields, page by page, those of a pin's blocks that the store lacks. @param among - undefined stands for all */
export async function* findLacking(
  { sublevel, store }: RecheckInit,
  root: Uint8Array,
  among: CID[] | undefined,
  signal: AbortSignal,
): AsyncGenerator<CID[]> {
  const toCid = (key: Uint8Array): CID => rows.cidOf(rows.keyEnd(key, root).slice())
  for await (const page of among ? [undefined] : pagesOfKeys(sublevel, rows.membersOf(root), signal)) {
    const lacking: CID[] = []
    for (const cid of among ?? page!.map(toCid))
      if (!(await (store.isComparing ? store.confirm!(cid) : store.has(cid)))) lacking.push(cid)
    if (lacking.length > 0) yield lacking
  }
}

export function describeLoss(cid: CID): { code: string; message: string } {
  return { code: 'E_BLOCK_CORRUPT', message: `block ${cid} of it is damaged or cannot be read` }
}

/**
 * Compares a pin with the store. If it lacks a block, it becomes `failed`, and fetches what it lacks when it is pinned
 * again. The caller must hold the pin's turn.
 *
 * @returns whether the pin lacks a block of which it did not know
 */
export async function recheckPin(
  init: RecheckInit,
  root: Uint8Array,
  among: CID[] | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  let hasLost = false
  for await (const lacking of findLacking(init, root, among, signal)) {
    const change = { state: 'failed' as const, since: init.now(), error: describeLoss(lacking[0]!) }
    await init.ledger.run(async (tx) => {
      for (const cid of lacking) if (await steps.lose(tx, root, cid, change)) hasLost = true
    })
  }
  return hasLost
}
