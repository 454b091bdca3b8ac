import { namesOf } from './operations.ts'
import type { CellStatusDocument } from './schemas.ts'
import type { CellService } from './types.ts'
import type { EventLog } from '../../base/host/events.ts'
import type { Parts } from '../../base/host/node-context.ts'
import { countingLog } from '../../base/telemetry/counting-log.ts'

/** Of one kind in ten minutes. */
const MAX_LINES = 20

type ObservedStatus = Pick<CellStatusDocument, 'leader' | 'term' | 'voters' | 'learners' | 'unidentified' | 'problem'>
export type CellChange =
  | { change: 'leader'; peerId: string | null; term: number }
  | { change: 'joined' | 'promoted' | 'removed'; peerId: string }
  | ({ change: 'problem' } & NonNullable<CellStatusDocument['problem']>)
  | { change: 'recovered' }

/** Publishes and logs changes of leader, changes of membership, and problems. */
export function publishCellEvents(
  cell: Pick<CellService, 'status' | 'observe'>,
  events: Pick<EventLog, 'publish'>,
  parts: Pick<Parts, 'membership'> & Partial<Pick<Parts, 'log'>>,
): void {
  const tell = parts.log && countingLog(parts.log.forComponent('kairos:cell'), MAX_LINES)
  const nameOf = namesOf(parts)
  let last: ObservedStatus = cell.status
  if (last.leader !== null) tell?.('leader', 'info', `${nameOf(last.leader)} leads the cell`)
  cell.observe.onChange = () => {
    const now = cell.status
    for (const change of changesOf(last, now)) {
      const name = 'peerId' in change && change.peerId !== null ? { name: nameOf(change.peerId) } : {}
      events.publish('cell', { cell: now.cell, ...change, ...name })
      const line = describe(change, nameOf)
      if (line !== undefined) tell?.(change.change, ...line)
    }
    last = now
  }
}

/** The roster tells the log who joins and leaves. */
function describe(change: CellChange, nameOf: (peerId: string) => string): ['info' | 'warn', string] | undefined {
  if (change.change === 'leader')
    return ['info', change.peerId === null ? 'the cell has no leader' : `${nameOf(change.peerId)} leads the cell`]
  if (change.change === 'promoted') return ['info', `${nameOf(change.peerId)} has become a voter of the cell`]
  if (change.change === 'recovered') return ['info', 'the cell works on this node']
  return change.change === 'problem'
    ? [change.details?.kind === 'not-admitted' ? 'info' : 'warn', change.message]
    : undefined
}

function* changesOf(before: ObservedStatus, now: ObservedStatus): Generator<CellChange> {
  if (now.leader !== before.leader) yield { change: 'leader', peerId: now.leader, term: now.term }
  const [was, is] = [membersOf(before), membersOf(now)]
  for (const peerId of is) if (!was.has(peerId)) yield { change: 'joined', peerId }
  for (const peerId of now.voters) {
    if (was.has(peerId) && is.has(peerId) && !before.voters.includes(peerId)) yield { change: 'promoted', peerId }
  }
  for (const peerId of was) if (!is.has(peerId)) yield { change: 'removed', peerId }
  if (now.problem?.code !== before.problem?.code) {
    yield now.problem === null ? { change: 'recovered' } : { change: 'problem', ...now.problem }
  }
}

/** Omits members that have a Raft id but no known peer id, because they have not joined yet. */
function membersOf({ voters, learners, unidentified = [] }: ObservedStatus): Set<string> {
  return new Set([...voters, ...learners].filter((peerId) => !unidentified.includes(peerId)))
}
