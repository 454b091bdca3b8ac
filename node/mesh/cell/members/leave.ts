import { peerIdFromString } from '@libp2p/peer-id'
import { query } from '../../../../protocols/query/index.ts'
import type { CellService } from '../types.ts'
import type { LeaveOptions, LeaveRow } from '../schemas.ts'
import { optionalService } from '../../../base/host/feature.ts'
import type { Parts } from '../../../base/host/node-context.ts'

const ASK_MS = 5_000

type LeaveParts = Pick<Parts, 'membership' | 'network' | 'config' | 'pins' | 'stop' | 'ifRunning'>

const readings = optionalService<{ handInAndLeave(leave: () => Promise<void>, signal: AbortSignal): Promise<void> }>(
  'readings',
)

const journal = optionalService<{ handOver(signal: AbortSignal): Promise<boolean> }>('journal')

const folderHome = optionalService<{ requireOtherOwners(): void }>('folder-home')

const folders = optionalService<{ requireOtherOwners(signal: AbortSignal): Promise<void> }>('folders')

/** @see CellOperations.leave */
export async function* leaveCell(
  parts: LeaveParts,
  cell: CellService,
  { drain, drainTimeoutMs }: LeaveOptions,
  signal: AbortSignal,
): AsyncGenerator<LeaveRow> {
  let keepsJournals = false
  if (drain && parts.pins?.drain !== undefined) {
    // A drain moves copies for good, so a refusal must come before it.
    await cell.requireMayLeave()
    await requireOtherOwners(parts, signal)
    await parts.pins.deferred.requireNone()
    const isRepairing = (): Promise<boolean> => leaderRepairs(parts, cell)
    const stall = drainTimeoutMs === undefined ? {} : { stallMs: drainTimeoutMs }
    const drainThen = (leave: () => Promise<void>) => parts.pins!.drain!({ isRepairing, leave, ...stall }, signal)
    // The last hand-in of readings may store new copies here, so those are moved too.
    const drainAgain = async (): Promise<void> => {
      for await (const _ of drainThen(() => cell.leave())) signal.throwIfAborted()
    }
    const leave = async (): Promise<void> => {
      // Another owner may have left during the drain.
      await requireOtherOwners(parts, signal)
      keepsJournals = (await parts.ifRunning(journal)?.handOver(signal)) === false
      await (parts.ifRunning(readings)?.handInAndLeave(drainAgain, signal) ?? cell.leave())
    }
    for await (const copiesLeft of drainThen(leave)) yield { copiesLeft }
  } else await cell.leave()
  try {
    yield { left: parts.membership.self.cell, ...(keepsJournals ? { keepsJournals } : {}) }
  } finally {
    parts.stop()
  }
}

async function requireOtherOwners(parts: LeaveParts, signal: AbortSignal): Promise<void> {
  parts.ifRunning(folderHome)?.requireOtherOwners()
  await parts.ifRunning(folders)?.requireOtherOwners(signal)
}

/** Whether the leader repairs pins. If it cannot be asked, assume that it does; the drain's timeout covers the rest. */
async function leaderRepairs({ membership, network, config }: LeaveParts, { status }: CellService): Promise<boolean> {
  if (status.leader === null || status.unidentified?.includes(status.leader)) return true
  if (status.leader === membership.self.peerId) return config.pins.repair
  const leader = peerIdFromString(status.leader)
  try {
    const rows = query(network.libp2p, leader, { what: 'status', params: {} }, { signal: AbortSignal.timeout(ASK_MS) })
    for await (const row of rows) return (row as { pins?: { repair?: boolean } | null }).pins?.repair !== false
  } catch {
    return true
  }
  return true
}
