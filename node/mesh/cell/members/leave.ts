import { peerIdFromString } from '@libp2p/peer-id'
import { query } from '../../../../protocols/query/index.ts'
import type { CellService } from '../types.ts'
import type { LeaveOptions, LeaveRow } from '../schemas.ts'
import type { Parts } from '../../../base/host/node-context.ts'

const ASK_MS = 5_000

type LeaveParts = Pick<Parts, 'membership' | 'network' | 'config' | 'pins' | 'stop'>

/** @see CellOperations.leave */
export async function* leaveCell(
  parts: LeaveParts,
  cell: CellService,
  { drain, drainTimeoutMs, lost: isLost = false }: LeaveOptions,
  signal: AbortSignal,
): AsyncGenerator<LeaveRow> {
  let givenUp: string[] = []
  if (drain) {
    // A drain moves copies for good, so a refusal must come before it.
    await cell.requireMayLeave({ isLost, signal })
    const isRepairing = (): Promise<boolean> => leaderRepairs(parts, cell)
    const stall = drainTimeoutMs === undefined ? {} : { stallMs: drainTimeoutMs }
    const drainCopies = (leave: () => Promise<void>) => parts.pins!.drain!({ isRepairing, leave, ...stall }, signal)
    const drainThen = async (go: () => Promise<void>): Promise<void> => {
      for await (const _ of drainCopies(go)) signal.throwIfAborted()
    }
    const leave = async (): Promise<void> => void (givenUp = await cell.leave({ isLost, signal, drainThen }))
    for await (const copiesLeft of drainCopies(leave)) yield { copiesLeft }
  } else await cell.leave('at once')
  try {
    yield { left: parts.membership.self.cell, ...(givenUp.length > 0 && { givenUp }) }
  } finally {
    parts.stop()
  }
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
