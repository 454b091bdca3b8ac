import { TILE_WIDTH, type Checkpoint } from '../../../../consensus/tlog/index.ts'
import { codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import { hasLeftMesh } from '../../../mesh/membership/index.ts'
import { KINDS, LAYERS } from '../entries.ts'
import type { Journal } from '../journal.ts'
import { LONGEST_SILENCE_MS } from '../memory.ts'
import { readMeta, writeMeta } from '../past/databases.ts'
import type { WitnessStatus } from '../schemas.ts'
import { kindsOf } from '../sources.ts'
import type { Observer, Problem } from './observer.ts'
import { checkBundle, countEntry, OBSERVATION, type Tally } from './read-back.ts'

const OBSERVED = 'observed'
/** The first observation of a long journal begins this many entries before its end. */
const FIRST_ENTRIES = 16_384
/** An observation without news is recorded after this many entries or intervals, so that it adds under 5 % to a journal. */
const [RECORD_ENTRIES, RECORD_INTERVALS] = [64, 48]
/** Each observation also checks this many older bundles, in turn. */
const OLDER_BUNDLES = 8
/** A witness that has not signed for this many intervals, and at least for this time, has stalled. */
const [STALLED_INTERVALS, STALLED_MS] = [3, 30_000]

/** The last recorded observation: its entry, and the head up to which it has read. */
interface Observed {
  origin: string
  index: number
  time: number
  size: number
  root: string
  found: string[]
  tally: Tally
}

const iso = (time: number | undefined): string | null => (time === undefined ? null : new Date(time).toISOString())

/** Reads back all entries since the last recorded observation, that one included, and records the result if it is due. */
export async function observe(observer: Observer): Promise<WitnessStatus> {
  const { node, running, everyMs } = observer
  const { journal, cosignatures, database } = running
  await journal.settled()
  const stored = JSON.parse((await readMeta(database, OBSERVED)) ?? 'null') as Observed | null
  let last = stored?.origin === journal.origin ? stored : undefined
  const tally: Tally = { upMs: 0, layers: {}, ...structuredClone(last?.tally), gapAt: undefined }
  const [size, now] = [journal.store.size, node.clock.now()]
  const root = journal.store.root().toBase64()
  const from = Math.max(journal.store.first, last?.size ?? size - FIRST_ENTRIES)
  const fault = await findFault(journal, { from, size, last, tally, turn: Math.floor(now / everyMs) })
  if (fault !== undefined) await observer.noteFault(fault, journal.origin)
  observer.stalled = findStalled(observer, now)
  const problems = [...observer.stalled]
  if (observer.fault?.origin === journal.origin)
    problems.unshift({ kind: observer.fault.kind, text: observer.fault.text })
  const gapAt =
    tally.gapAt ?? (last?.tally.gapAt !== undefined && now - last.time < everyMs ? last.tally.gapAt : undefined)
  if (gapAt !== undefined) problems.push({ kind: 'gap', text: `its signal had a gap after ${iso(gapAt)}` })
  const found = problems.map(({ text }) => text)
  const isDue =
    found.some((text) => !last?.found.includes(text)) ||
    size - from >= RECORD_ENTRIES ||
    (last === undefined ? now - (tally.since ?? now) >= everyMs : now - last.time >= RECORD_INTERVALS * everyMs)
  const kinds = kindsOf(node.config)
  if (isDue && kinds.has('seen') && journal === running.journal) {
    const index = journal.nextIndex
    const data = { previous: last?.index ?? null, from, size, ...(found.length > 0 && { found }) }
    journal.say({ kind: 'event', type: OBSERVATION, data })
    await journal.settled()
    last = { origin: journal.origin, index, time: now, size, root, found, tally }
    await writeMeta(database, OBSERVED, JSON.stringify(last))
  }
  const silentMs = Math.max(0, now - (tally.last?.time ?? now))
  return {
    since: iso(tally.since),
    upSeconds: (tally.upMs + (silentMs <= LONGEST_SILENCE_MS ? silentMs : 0)) / 1000,
    spanSeconds: (Math.max(now, tally.last?.time ?? 0) - (tally.since ?? now)) / 1000,
    size,
    layers: KINDS.map((kind) => {
      const [entries = 0, time] = tally.layers[LAYERS[kind]] ?? []
      return { layer: LAYERS[kind], isOn: kinds.has(kind), entries, last: iso(time) }
    }),
    observation: last === undefined ? null : { index: last.index, time: iso(last.time)! },
    witnesses: cosignatures.rows(String).length,
    problems,
    earlierFault: observer.describeEarlierFault() ?? null,
  }
}

interface Stretch {
  from: number
  size: number
  last: Observed | undefined
  tally: Tally
  /** Chooses the older bundles. */
  turn: number
}

async function findFault(journal: Journal, stretch: Stretch): Promise<Problem | undefined> {
  const [{ store }, { size, last }] = [journal, stretch]
  try {
    const text = await findDamage(journal, await journal.checkpoint(size), stretch)
    if (text !== undefined) return { kind: 'damaged', text }
    // The hashes of pruned entries may be gone.
    if (last === undefined || last.size < store.first) return undefined
    if (last.size <= size && (await store.tree.root(last.size)).toBase64() === last.root) return undefined
    return {
      kind: 'rewritten',
      text: `its first ${last.size} entries are not those that it observed at ${iso(last.time)}`,
    }
  } catch (error) {
    if (codeOf(error) !== 'E_JOURNAL_DAMAGED') throw error
    return { kind: 'damaged', text: messageOf(error).replace(/^.*?: /, '') }
  }
}

/** Goes on after a damaged bundle, so that the tally stays as whole as it can be. */
async function findDamage({ store }: Journal, head: Checkpoint, { from, tally, turn }: Stretch) {
  const [oldest, begin] = [store.first / TILE_WIDTH, Math.floor(from / TILE_WIDTH)]
  const length = Math.min(OLDER_BUNDLES, begin - oldest)
  const indexes = Array.from({ length }, (_, at) => oldest + ((turn * OLDER_BUNDLES + at) % (begin - oldest)))
  for (let index = begin; index * TILE_WIDTH < head.size; index++) indexes.push(index)
  let damage: string | undefined
  for (const index of indexes) {
    const entries = await checkBundle(store, index, head)
    if (typeof entries === 'string') damage ??= entries
    else for (const bytes of entries.slice(Math.max(0, from - index * TILE_WIDTH))) countEntry(tally, bytes)
  }
  return damage
}

function findStalled(observer: Observer, now: number): Problem[] {
  const { node, running, everyMs, startedAt } = observer
  const { membership, network } = node
  const cellOf = (peerId: string): string => membership.recall(peerId)?.cell ?? membership.self.cell
  const isGone = (peerId: string): boolean =>
    membership.isRevoked(peerId, cellOf(peerId)) || hasLeftMesh(node, cellOf(peerId))
  const signed = running.cosignatures.listSigned().filter(([peerId]) => !isGone(peerId))
  const before = now - Math.max(STALLED_MS, STALLED_INTERVALS * everyMs)
  const stalled = signed.filter(([, time]) => Math.max(time, startedAt) < before)
  // A light node of a large mesh changes its witnesses.
  if (network.isLarge && membership.self.role === 'light' && stalled.length < signed.length) return []
  return stalled.slice(0, 8).map(([peerId, time]) => ({
    kind: 'stalled',
    text: `the witness ${observer.nameOf(peerId)} has not signed since ${iso(time)}`,
  }))
}
