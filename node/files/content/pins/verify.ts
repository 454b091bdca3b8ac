import type { CID } from 'multiformats/cid'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import type { Sublevel } from '../../../base/storage/sublevel.ts'
import type { VerifyRow } from '../schemas.ts'
import { PAGE_ROWS } from './constants.ts'
import type { Leases } from './leases.ts'
import { beginAfter, keysOf } from './pages.ts'
import * as rows from './records.ts'
import type { PinStore, VerifyOptions } from './types.ts'

export interface VerifyInit {
  store: PinStore
  leases: Leases
  /** Whether a pin holds the block. The loss of an unpinned block does not matter. */
  isPinned: (cid: CID) => Promise<boolean>
  /** A pin counts it, and it is not here. */
  onMissing: (cid: CID) => void
}

type State = { state: 'good'; bytes: number } | { state: 'damaged' | 'missing'; message: string }

/** The search for a block that nobody has ends only by its timeout. */
const REPAIRS_AT_ONCE = 16

const STATES: ReadonlyMap<string, 'damaged' | 'missing'> = new Map([
  ['E_BLOCK_CORRUPT', 'damaged'],
  ['E_BLOCK_UNREADABLE', 'damaged'],
  ['E_CONTENT_NOT_FOUND', 'missing'],
])

/** Reads every block of the pages, which checks its hash; one row for each page, and for each block with a fault. */
export async function* verifyBlocks(
  pages: AsyncIterable<CID[]>,
  init: VerifyInit,
  options: VerifyOptions,
): AsyncGenerator<VerifyRow> {
  const seen = { blocks: 0, bytes: 0 }
  for await (const page of pages) {
    const repairs: (() => Promise<VerifyRow[]>)[] = []
    for (const cid of page) {
      options.signal.throwIfAborted()
      const state = await stateOf(cid, init.store)
      seen.blocks++
      if (state.state === 'good') {
        seen.bytes += state.bytes
        continue
      }
      if (state.state === 'missing') {
        if (!(await init.isPinned(cid))) continue
        init.onMissing(cid)
      }
      const where = { cid: cid.toString(), ...seen }
      const fault = { type: state.state, message: state.message, ...where }
      if (options.repair) repairs.push(async () => [fault, { ...(await repair(cid, init, options)), ...where }])
      else yield fault
    }
    while (repairs.length > 0) yield* (await Promise.all(repairs.splice(0, REPAIRS_AT_ONCE).map((run) => run()))).flat()
    yield { type: 'progress', ...seen }
  }
  yield { type: 'end', ...seen }
}

/** Yields pages from a function that returns the page after a given item. */
async function* pagesOf(read: (page: { after?: Uint8Array; limit: number }) => Promise<CID[]>): AsyncGenerator<CID[]> {
  let page = await read({ limit: PAGE_ROWS })
  while (page.length > 0) {
    yield page
    page = await read({ after: page.at(-1)!.multihash.bytes, limit: PAGE_ROWS })
  }
}

async function stateOf(cid: CID, store: PinStore): Promise<State> {
  let bytes = 0
  try {
    for await (const part of store.get(cid)) bytes += part.byteLength
    return { state: 'good', bytes }
  } catch (error) {
    const state = STATES.get(codeOf(error))
    if (state === undefined) throw error
    return { state, message: messageOf(error) }
  }
}

async function repair(
  cid: CID,
  { store, leases }: VerifyInit,
  { get, signal }: VerifyOptions,
): Promise<Pick<VerifyRow, 'type' | 'message'>> {
  if (get === undefined) return { type: 'failed', message: 'there is nobody to ask for it' }
  const lease = leases.hold()
  try {
    await lease.add(cid)
    const bytes = await get(cid, signal)
    await store.put(cid, bytes)
    return { type: 'repaired' }
  } catch (error) {
    signal.throwIfAborted()
    return { type: 'failed', message: messageOf(error) }
  } finally {
    lease.release()
  }
}

/** Yields the blocks that are counted but not stored, and then all stored ones, because reading removes a damaged block. */
export async function* allBlocks(
  sublevel: Sublevel,
  store: PinStore,
  isStored: (cid: CID) => Promise<boolean>,
): AsyncGenerator<CID[]> {
  const counted = pagesOf(async ({ after, limit }) => {
    const all = rows.allCounts()
    const range = after === undefined ? all : beginAfter(all, rows.countKey(after))
    return (await keysOf(sublevel, { ...range, limit })).map((key) => rows.cidOf(rows.keyEnd(key)))
  })
  for await (const page of counted) {
    const lost: CID[] = []
    for (const cid of page) if (!(await isStored(cid))) lost.push(cid)
    yield lost
  }
  yield* pagesOf(async (page) => (await store.list(page)).map(({ cid }) => cid))
}
