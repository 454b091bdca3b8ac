import { namesOf } from './operations.ts'
import type { CellStatusDocument } from './schemas.ts'
import type { CellService } from './types.ts'
import type { EventLog } from '../../base/host/events.ts'
import type { Parts } from '../../base/host/node-context.ts'

type ObservedStatus = Pick<CellStatusDocument, 'leader' | 'term' | 'voters' | 'learners' | 'unidentified' | 'problem'>
export type CellChange =
  | { change: 'leader'; peerId: string | null; term: number }
  | { change: 'joined' | 'promoted' | 'removed'; peerId: string }
  | ({ change: 'problem' } & NonNullable<CellStatusDocument['problem']>)
  | { change: 'recovered' }

/** Publishes events for changes of leader, changes of membership, and problems. */
export function publishCellEvents(
  cell: Pick<CellService, 'status' | 'observe'>,
  events: Pick<EventLog, 'publish'>,
  parts: Pick<Parts, 'membership'>,
): void {
  const nameOf = namesOf(parts)
  let last: ObservedStatus = cell.status
  cell.observe.onChange = () => {
    const now = cell.status
    for (const change of changesOf(last, now)) {
      const name = 'peerId' in change && change.peerId !== null ? { name: nameOf(change.peerId) } : {}
      events.publish('cell', { cell: now.cell, ...change, ...name })
    }
    last = now
  }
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
