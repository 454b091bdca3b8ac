import { CID } from 'multiformats/cid'
import { keyOf } from '../../../../protocols/shared/key-of.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import * as steps from './index-transactions.ts'
import type { Ledger } from './ledger.ts'
import { blocksOfPin, cidOfBlock, recordOf } from './reach.ts'
import type { PinStore } from './types.ts'

export interface RecheckInit {
  sublevel: Sublevel
  ledger: Ledger
  store: Pick<PinStore, 'has' | 'isSearching' | 'isComparing'>
  now: () => number
}

/** Yields, page by page, those of a pin's blocks that the store lacks. @param among - undefined stands for all */
export async function* findLacking(
  { sublevel, store }: RecheckInit,
  root: Uint8Array,
  among: CID[] | undefined,
  signal: AbortSignal,
): AsyncGenerator<CID[]> {
  for await (const page of candidatesOf(sublevel, root, among, signal)) {
    const lacking: CID[] = []
    for (const cid of page) if (!(await store.has(cid))) lacking.push(cid)
    if (lacking.length > 0) yield lacking
  }
}

/** Only a walk through its parts tells which of some blocks a pin reaches. For its own rows, `lose` tells that. */
async function* candidatesOf(
  sublevel: Sublevel,
  root: Uint8Array,
  among: CID[] | undefined,
  signal: AbortSignal,
): AsyncGenerator<CID[]> {
  if (among !== undefined && (await recordOf(sublevel, root))?.isShared !== true) return yield among
  const sought = among && new Set(among.map(({ multihash }) => keyOf(multihash.bytes)))
  for await (const page of blocksOfPin(sublevel, CID.decode(root), signal))
    yield page.filter(({ hash }) => sought?.has(hash) ?? true).map(cidOfBlock)
}

export function describeLoss(cid: CID): { code: string; message: string } {
  return { code: 'E_BLOCK_CORRUPT', message: `block ${cid} of it is damaged or cannot be read` }
}

/**
 * Compares a pin with the store. If it lacks a block, it becomes `failed`, and fetches what it lacks when it is pinned
 * again. The caller must hold the pin's turn.
 *
 * @param state - `pinning` if the caller is about to fetch what is lacking
 * @returns whether the pin lacks a block of which it did not know
 */
export async function recheckPin(
  init: RecheckInit,
  root: Uint8Array,
  among: CID[] | undefined,
  signal: AbortSignal,
  state: 'failed' | 'pinning' = 'failed',
): Promise<boolean> {
  let hasLost = false
  for await (const lacking of findLacking(init, root, among, signal)) {
    const change = { state, since: init.now(), ...(state === 'failed' && { error: describeLoss(lacking[0]!) }) }
    await init.ledger.run(async (tx) => {
      for (const cid of lacking) if (await steps.lose(tx, root, cid, change)) hasLost = true
    })
  }
  return hasLost
}
