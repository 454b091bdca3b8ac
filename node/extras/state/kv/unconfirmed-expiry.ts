import { timeOf } from '../../../../consensus/cell-state/index.ts'
import * as kv from '../../../../consensus/kv/index.ts'
import type { WallClock } from '../../../base/host/wall-clock.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import { leavesOf } from './check.ts'
import type { Proposer } from './proposer.ts'

// A key's time to live counts from the cell's time, which lags while the clock is unconfirmed and leaps when the unconfirmed span ends.

export const KEY_DEADLINES = 'key'

interface Parts {
  cell: Pick<CellState, 'tree' | 'isLeader' | 'read'>
  clock: WallClock
  proposer: Proposer
}

/** Proposes a write while the clock is unconfirmed, and notes the keys that it gives a time to live. */
export async function writeWhileUnconfirmed(parts: Parts, operation: kv.Operation, subject?: string): Promise<kv.Step> {
  const { cell, clock, proposer } = parts
  // Another leader may know the time, and would find the key expired at once.
  const lagMs = (cell.isLeader ? clock.now() : clock.latest()) - Math.max(timeOf(cell.tree), clock.earliest())
  const { step, view } = await proposer.propose(prolonged(operation, Math.max(0, Math.ceil(lagMs / 1000))), subject)
  const periods = new Map<string, number>()
  for (const leaf of leavesOf(operation)) {
    if (leaf.type !== 'put' || leaf.ttl === undefined) continue
    const key = leaf.key.toHex()
    periods.set(key, Math.max(1000 * leaf.ttl, periods.get(key) ?? 0))
  }
  for (const [key, periodMs] of periods) {
    const entry = entryOf(view, key)
    if (entry?.modRevision === view.meta.revision && entry.expires > 0)
      await clock.deadlines.note(KEY_DEADLINES, { key, deadline: entry.expires, periodMs })
  }
  return step!
}

/** Gives each noted key its whole time to live again, unless the key has got another expiry since. */
export async function restartKeys({ cell, clock, proposer }: Parts): Promise<void> {
  await cell.read()
  await clock.deadlines.restart(KEY_DEADLINES, async (noted) => {
    const entry = entryOf(new kv.KeyView(cell.tree), noted.key)
    if (entry?.expires !== noted.deadline) return
    const { key, modRevision } = entry
    await proposer.propose({
      type: 'txn',
      compare: [{ key, target: 'mod', result: 'equal', number: modRevision }],
      success: [{ type: 'put', key, ttl: noted.periodMs / 1000, ignoreValue: true, ignoreLease: true }],
      failure: [],
    })
  })
}

function entryOf(view: kv.KeyView, hexKey: string): kv.KeyValue | undefined {
  const [found] = view.records(kv.spanOf({ key: Buffer.from(hexKey, 'hex') }))
  return found && view.keyValue(...found, true)
}

function prolonged(operation: kv.Operation, seconds: number): kv.Operation {
  if (operation.type === 'put' && operation.ttl !== undefined)
    return { ...operation, ttl: Math.min(kv.MAX_TTL_SECONDS, operation.ttl + seconds) }
  if (operation.type !== 'txn') return operation
  const all = (branch: readonly kv.Operation[]): kv.Operation[] => branch.map((inner) => prolonged(inner, seconds))
  return { ...operation, success: all(operation.success), failure: all(operation.failure) }
}
