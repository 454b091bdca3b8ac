import { z } from 'zod'
import { defineCommand } from './command-table.ts'
import { LEFT } from './departure.ts'
import type { Draft } from './draft.ts'
import { incarnationSchema, peerIdSchema, reasonSchema, whole } from './fields.ts'
import { dropLabels } from './labels.ts'
import { MAX_MEMBERS } from './limits.ts'
import { spaceRecord } from './pin-records.ts'
import {
  configurationRecord,
  counterRecord,
  KEY,
  memberRecord,
  textRecord,
  type MemberRecord,
  type Result,
} from './records.ts'
import { handOver } from './roster-commands.ts'
import { amendEntry, entryRecord } from './roster.ts'
import { takeSeat } from './seats.ts'
import { markSleeper, sleeps } from './sleepers.ts'

const UNKNOWN = { ok: false, code: 'E_MEMBER_UNKNOWN' } as const

/**
 * Gives a peer's incarnation a raft id of its own, never given before. An id of an earlier incarnation of the peer is
 * given up with it: a node that lost its log must not vote under the id that it voted under.
 */
const memberJoin = defineCommand({
  type: 'member-join',
  since: 1,
  schema: { peerId: peerIdSchema, incarnation: incarnationSchema },
  /** raft id, member, seat and the number of the next seat */
  grows: 4,
  apply(draft, { peerId, incarnation }) {
    if (draft.has(KEY.revocation(peerId))) return { ok: false, code: 'E_CERT_REVOKED' }
    if (draft.get(KEY.roster(peerId), entryRecord)?.status === 'left') return { ok: false, code: 'E_MEMBER_LEFT' }
    const earlier = draft.get(KEY.member(peerId), memberRecord)
    if (earlier !== undefined && Buffer.compare(earlier.incarnation, incarnation) === 0)
      return earlier.status === 'removed' ? { ok: false, code: 'E_MEMBER_REMOVED' } : { ok: true, raftId: earlier.id }
    if (earlier !== undefined && isLastVoter(draft, earlier)) return { ok: false, code: 'E_MEMBER_LAST' }
    const others = [...draft.entries('raft/')].filter(([, holder]) => textRecord.decode(holder) !== peerId)
    if (others.length >= MAX_MEMBERS) return { ok: false, code: 'E_CELL_FULL' }
    if (earlier !== undefined) draft.delete(KEY.raft(earlier.id))
    const id = draft.get(KEY.nextRaftId, counterRecord) ?? 1
    const status = draft.get(KEY.configuration, configurationRecord)?.voters.includes(id) === true ? 'voter' : 'joining'
    draft.set(KEY.nextRaftId, counterRecord, id + 1)
    draft.set(KEY.raft(id), textRecord, peerId)
    const seat = earlier?.seat ?? takeSeat(draft, peerId)
    const isDrained = earlier?.status !== 'removed' && earlier?.draining === true
    const drained = isDrained ? { draining: true as const } : {}
    draft.set(KEY.member(peerId), memberRecord, { id, seat, incarnation, status, since: draft.time, ...drained })
    amendEntry(draft, peerId, () => ({}))
    return { ok: true, raftId: id }
  },
})

/** Records that a member has caught up and votes. The configuration decides this, regardless of the proposer. */
const memberPromoted = defineCommand({
  type: 'member-promoted',
  since: 1,
  schema: { raftId: z.int().min(1) },
  grows: 0,
  apply(draft, { raftId }) {
    const peerId = draft.get(KEY.raft(raftId), textRecord)
    const member = peerId === undefined ? undefined : draft.get(KEY.member(peerId), memberRecord)
    if (peerId === undefined || member === undefined) return UNKNOWN
    const configuration = draft.get(KEY.configuration, configurationRecord)
    if (configuration?.voters.includes(raftId) !== true) return { ok: false, code: 'E_MEMBER_JOINING' }
    if (member.status === 'joining' && !sleeps(draft.tree, peerId))
      draft.set(KEY.member(peerId), memberRecord, { ...member, status: 'voter', since: draft.time })
    return { ok: true, raftId }
  },
})

const memberRemove = defineCommand({
  type: 'member-remove',
  since: 1,
  schema: { peerId: peerIdSchema, reason: reasonSchema },
  grows: 0,
  apply: (draft, { peerId, reason }) => removeMember(draft, peerId, reason),
})

/**
 * The record stays, so that the same incarnation never returns. The member's seat stays in its pins until repair moves
 * them, so a removal is one short command however many pins there are.
 */
export function removeMember(draft: Draft, peerId: string, reason: string): Result {
  const member = draft.get(KEY.member(peerId), memberRecord)
  if (member === undefined) return UNKNOWN
  if (member.status === 'removed') return { ok: true, raftId: member.id }
  if (isLastVoter(draft, member)) return { ok: false, code: 'E_MEMBER_LAST' }
  dropLabels(draft, peerId)
  takeVote(draft, peerId, member, reason)
  if (reason === LEFT) {
    amendEntry(draft, peerId, () => ({ status: 'left' }))
    handOver(draft, peerId)
  }
  return { ok: true, raftId: member.id }
}

/** Ends the member's incarnation, and keeps all else that is known about the node. */
export function takeVote(draft: Draft, peerId: string, member: MemberRecord, reason: string): void {
  draft.delete(KEY.raft(member.id))
  draft.set(KEY.member(peerId), memberRecord, { ...member, status: 'removed', since: draft.time, reason })
}

/**
 * The member still votes and signs, but the cell's attestations omit it in epochs before `until`, so that the chain no
 * longer needs it when it leaves.
 */
const memberLeaving = defineCommand({
  type: 'member-leaving',
  since: 2,
  schema: { peerId: peerIdSchema, until: whole },
  grows: 0,
  apply(draft, { peerId, until }) {
    const member = currentMember(draft, peerId)
    if (member === undefined) return UNKNOWN
    draft.set(KEY.member(peerId), memberRecord, { ...member, leaving: until })
    return { ok: true }
  },
})

/** A member that is drained gets no more copies of pins, and keeps those that it has until repair has moved them. */
const memberDrain = defineCommand({
  type: 'member-drain',
  since: 1,
  schema: { peerId: peerIdSchema, on: z.boolean() },
  grows: 0,
  apply(draft, { peerId, on }) {
    const member = currentMember(draft, peerId)
    if (member === undefined) return UNKNOWN
    const { draining: _, ...rest } = member
    draft.set(KEY.member(peerId), memberRecord, on ? { ...rest, draining: true } : rest)
    return { ok: true }
  },
})

/** Marks a member, or a certified node that has yet to join, as one that sleeps. The leader then takes its vote. */
export const memberSleeps = defineCommand({
  type: 'member-sleeps',
  since: 7,
  schema: { peerId: peerIdSchema, on: z.boolean() },
  /** the mark, and the needed version */
  grows: 2,
  apply(draft, { peerId, on }) {
    const member = currentMember(draft, peerId)
    if (member === undefined && !draft.has(KEY.certificate(peerId))) return UNKNOWN
    if (on && member !== undefined && !sleeps(draft.tree, peerId)) {
      if (isLastVoter(draft, member)) return { ok: false, code: 'E_MEMBER_LAST' }
      const { leaving: _, ...rest } = member
      draft.set(KEY.member(peerId), memberRecord, { ...rest, status: 'joining' })
    }
    // A member that has joined long ago must not look late for its vote.
    if (!on && member !== undefined && sleeps(draft.tree, peerId))
      draft.set(KEY.member(peerId), memberRecord, { ...member, since: draft.time })
    markSleeper(draft, peerId, on)
    return { ok: true }
  },
})

/** How much room a member has for copies of pins. */
const spaceSet = defineCommand({
  type: 'space-set',
  since: 1,
  schema: { peerId: peerIdSchema, freeBytes: whole, totalBytes: whole },
  grows: 0,
  apply(draft, { peerId, freeBytes, totalBytes }) {
    const member = currentMember(draft, peerId)
    if (member === undefined) return UNKNOWN
    draft.set(KEY.seatSpace(member.seat), spaceRecord, [freeBytes, totalBytes, draft.time])
    return { ok: true }
  },
})

export const MEMBER_COMMANDS = [memberJoin, memberPromoted, memberRemove, memberLeaving, memberDrain, spaceSet] as const

/** @returns a member that was not removed */
function currentMember(draft: Draft, peerId: string): MemberRecord | undefined {
  const member = draft.get(KEY.member(peerId), memberRecord)
  return member?.status === 'removed' ? undefined : member
}

/** A cell without a voter could never decide anything again. */
function isLastVoter(draft: Draft, { id, status }: { id: number; status: string }): boolean {
  if (status !== 'voter') return false
  for (const [key, peerId] of draft.entries('raft/'))
    if (key !== KEY.raft(id) && isVoter(draft, textRecord.decode(peerId))) return false
  return true
}

function isVoter(draft: Draft, peerId: string): boolean {
  return draft.get(KEY.member(peerId), memberRecord)?.status === 'voter'
}
