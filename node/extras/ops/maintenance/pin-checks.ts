import { countCopies, holdsAll } from '../../../files/pins/index.ts'
import type { Source } from './source.ts'
import { cellFault, type Survey } from './survey.ts'

/** Up to this many pins, the holders are asked about each one. The higher limit applies before a member is stopped. */
const ALWAYS_ASKED = { forAll: 100, forOne: 1000 }
const PAGE = 500

interface Copies {
  cid: string
  min: number
  allocated: number
  /** The peer ids of all members that are to hold it, including those that sleep. */
  allocations: readonly string[]
  /** The peer ids of the members that hold the whole pin. */
  holders: string[]
  /** The members that did not say whether they hold it. */
  silent: string[]
}

export interface Tally {
  count: number
  first: string | undefined
}

/** Counts the pins that have fewer copies than their minimum. */
export async function shortPins(source: Source, found: Survey): Promise<number> {
  let count = 0
  const members = new Map(found.members.map((member) => [member.peerId, member]))
  for await (const { min, allocations, holders } of copiesOf(source, found, {})) {
    const copies = allocations.map((peerId) => ({
      isWhole: holders.includes(peerId),
      domain: members.get(peerId)?.labels['domain'] ?? peerId,
      sleeps: members.get(peerId)?.sleeps,
    }))
    const { wants, has } = countCopies(min, copies)
    if (has < wants) count += 1
  }
  return count
}

/** Finds the pins that only this member holds: `lone` ones can have no other copy, and `uncopied` ones have none yet. */
export async function pinsOnlyAt(source: Source, found: Survey, peerId: string) {
  const [lone, uncopied]: [Tally, Tally] = [
    { count: 0, first: undefined },
    { count: 0, first: undefined },
  ]
  for await (const { cid, allocated, holders, silent } of copiesOf(source, found, { allocatedTo: peerId })) {
    // A member that is too busy to answer may still hold the only copy.
    if (holders.some((holder) => holder !== peerId) || ![...holders, ...silent].includes(peerId)) continue
    const tally = allocated === 1 ? lone : uncopied
    tally.count += 1
    tally.first ??= cid
  }
  return { lone, uncopied }
}

async function* copiesOf(source: Source, found: Survey, filter: { allocatedTo?: string }): AsyncGenerator<Copies> {
  const settled = settledMembers(found, ALWAYS_ASKED[filter.allocatedTo === undefined ? 'forAll' : 'forOne'])
  // The copy of a member that sleeps may be away at any time, so it counts only when that member is asked about.
  const sleepers = found.members.filter(({ peerId, sleeps }) => sleeps && peerId !== filter.allocatedTo)
  const counts = (peerId: string): boolean => !sleepers.some((one) => one.peerId === peerId)
  for (let next: string | null | undefined; next !== null;) {
    source.signal.throwIfAborted()
    const page = { ...filter, limit: PAGE, ...(next !== undefined && { after: next }) }
    const answer = await (settled === undefined
      ? askedPage(source, page, counts)
      : listedPage(source, page, settled, counts))
    yield* answer.copies
    next = answer.next as string | null
  }
}

/**
 * Asking about each pin of a large pinset takes minutes. A member that is caught up and has no work left holds all that
 * is allocated to it, so the allocations are enough if that is true of every member that answers.
 */
function settledMembers(found: Survey, alwaysAsked: number): Set<string> | undefined {
  const running = found.nodes.filter(({ cell, status }) => cell === found.ownCell && status !== undefined)
  const areSettled = running.every((node) => {
    const { pins } = node.status!
    const copies = found.members.find(({ peerId }) => peerId === node.peerId)?.copies ?? Infinity
    const isDone = pins !== null && holdsAll(pins, copies)
    return isDone && (pins.agreed ?? 0) > alwaysAsked && cellFault(found, node) === undefined
  })
  return areSettled ? new Set(running.map(({ peerId }) => peerId)) : undefined
}

type Page = Parameters<Source['pins']>[0]
type Answer = Promise<{ copies: Copies[]; next: string | null }>

type Counts = (peerId: string) => boolean

async function askedPage(source: Source, page: Page, counts: Counts): Answer {
  const { statuses, next } = await source.pinStatuses(page)
  const counted = statuses.map((status) => {
    const copies = status.copies.filter(({ peerId }) => counts(peerId))
    return { ...status, copies, allocations: status.copies.map(({ peerId }) => peerId) }
  })
  const copies = counted.map(({ cid, replicationMin: min, copies, allocations }) => ({
    cid,
    min,
    allocations,
    allocated: copies.length,
    holders: copies.filter(({ status }) => status === 'pinned').map(({ peerId }) => peerId),
    silent: copies.filter(({ reason }) => reason?.code === 'unreachable').map(({ peerId }) => peerId),
  }))
  return { copies, next }
}

async function listedPage(source: Source, page: Page, settled: ReadonlySet<string>, counts: Counts): Answer {
  const { pins, next } = await source.pins(page)
  const copies = pins.map(({ cid, replicationMin: min, allocations }) => ({
    cid,
    min,
    allocated: allocations.filter(counts).length,
    allocations,
    holders: allocations.filter((peerId) => settled.has(peerId)),
    silent: allocations.filter((peerId) => !settled.has(peerId)),
  }))
  return { copies, next }
}
