// The blocks of a pin outlast it until they are collected, so each full node remembers the guards that a root has had.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CID } from 'multiformats/cid'
import { pinOf, pins, type Tree } from '../../../consensus/cell-state/index.ts'
import type { Sublevel, Write } from '../../base/storage/sublevel.ts'
import type { CellState } from '../../mesh/cell/index.ts'
import { claimedIn, guardsOf, isOrdinary } from '../pins/index.ts'

export const GUARDED_ROOTS = 'guarded-roots'
/** This row says that the pins from before the first start are recorded. It sorts before every CID. */
const SCANNED = '!'
const ROOT_IN_KEY = /^(?:pin|pin-claim)\/([^/]+)/
const PINS_PER_TURN = 512
const DAY_MS = 86_400_000
/** Another node may still have the blocks, and so may this one without their root. */
const GRACE_MS = 30 * DAY_MS

/** `goneAt` is when this node first found neither the pin nor its root block. */
type Row = { guards: string[]; goneAt?: number }

const decode = (bytes: Uint8Array): Row => JSON.parse(Buffer.from(bytes).toString()) as Row
const put = (key: string, row: Row): Write => ({ type: 'put', key, value: Buffer.from(JSON.stringify(row)) })

/** Returns the guards that a root had last. */
export function lastGuardsOf(store: Sublevel, root: string): string[] {
  const bytes = store.getSync(root)
  return bytes === undefined ? [] : decode(bytes).guards
}

export async function listGuardedRoots(store: Sublevel): Promise<string[]> {
  return Array.fromAsync(store.keys({ gt: SCANNED }), (key) => Buffer.from(key).toString())
}

interface GuardedRootsInit {
  openStore(name: string): Sublevel
  cell: Pick<CellState, 'tree'>
  has(cid: CID): Promise<boolean>
  now(): number
  onError(error: unknown): void
}

/** @returns a function that takes the changed keys of the cell's state, or nothing if the state was replaced */
export function recordGuardedRoots(init: GuardedRootsInit): (keys?: readonly string[]) => void {
  const { cell, has, now, onError } = init
  const store = init.openStore(GUARDED_ROOTS)
  let [queue, isScanned, prunedAt] = [Promise.resolve(), false, -Infinity]
  const enqueue = (work: () => Promise<void>): void => void (queue = queue.then(work).catch(onError))

  /** The guards are read at once, because the pin may be gone when its row is written. */
  function note(tree: Tree, roots: Iterable<string>): void {
    const guarded = new Map<string, string[]>()
    for (const root of roots) {
      const pin = pinOf(tree, root)
      const guards = pin ? guardsOf(claimedIn(tree, pin)) : []
      if (guards.length > 0 || isOrdinary(tree, pin)) guarded.set(root, guards)
    }
    if (guarded.size > 0) enqueue(() => write(guarded))
  }

  async function write(guarded: Map<string, string[]>): Promise<void> {
    const writes = [...guarded].flatMap(([key, guards]): Write | [] => {
      if (guards.length > 0) return put(key, { guards })
      return store.getSync(key) === undefined ? [] : { type: 'del', key }
    })
    if (writes.length === 0) return
    await store.batch(writes)
    if (now() - prunedAt > DAY_MS) await prune()
  }

  async function prune(): Promise<void> {
    prunedAt = now()
    const writes: Write[] = []
    for await (const [bytes, value] of store.entries({ gt: SCANNED })) {
      const [key, row] = [Buffer.from(bytes).toString(), decode(value)]
      if (pinOf(cell.tree, key) !== undefined || (await has(CID.parse(key)))) continue
      if (row.goneAt === undefined) writes.push(put(key, { ...row, goneAt: prunedAt }))
      else if (prunedAt - row.goneAt > GRACE_MS) writes.push({ type: 'del', key })
    }
    if (writes.length > 0) await store.batch(writes)
  }

  async function scan(): Promise<void> {
    for (let after: string | undefined = ''; after !== undefined; await nextTurn()) {
      const page: string[] = Array.from(pins(cell.tree, after).take(PINS_PER_TURN), ({ cid }) => cid)
      note(cell.tree, page)
      after = page.at(-1)
    }
    enqueue(() => store.put(SCANNED, new Uint8Array()))
  }

  return (keys) => {
    if (keys === undefined || (!isScanned && store.getSync(SCANNED) === undefined)) scan().catch(onError)
    isScanned = true
    note(cell.tree, new Set(keys?.flatMap((key) => ROOT_IN_KEY.exec(key)?.[1] ?? [])))
  }
}
