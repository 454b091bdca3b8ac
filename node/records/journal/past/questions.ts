import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { peerIdNamed } from '../../../mesh/membership/index.ts'
import { readEntry } from '../entries.ts'
import { withClocks } from '../epoch-clocks.ts'
import type { HeldJournals } from '../held.ts'
import { findAround, isEnclosed, LONGEST_SILENCE_MS, recall, refuseFuture, type Placed } from '../memory.ts'
import { formatHistoryRow, history, listEntries, valuesBetween, type Listing, type Range } from '../reader.ts'
import type { FoundSnapshot, SoughtSnapshot } from '../feature.ts'
import type { Found, Remarks } from '../remarks/remarks.ts'
import type { ReadableJournal } from '../remote.ts'
import type { RunningJournal } from '../running.ts'
import type { HistoryRow, JournalRow, MemoryDocument } from '../schemas.ts'
import { LAST_DATE_MS } from '../store.ts'
import { joined, type Summary } from '../summary.ts'
import { asHolding, Coverage, cutJournal, findWriter, overlaps } from './parts.ts'
import type { Part, StoredJournal, Times } from './parts.ts'
import { selectMemories, type Selection, type Writer } from './memories.ts'
import { findSnapshots } from './snapshots.ts'

/** A history that needs more stretches than this is drawn from their sums. */
const MAX_READ_PARTS = 32

/** All that is known here of one node. */
interface Subject {
  /** What other nodes are asked for. The name lets the full nodes add earlier nodes of this cell. */
  about: { peerId: string; name?: string }
  /** The journal to which the indexes of other commands refer. */
  current: ReadableJournal | undefined
  /** Why there is no such journal. */
  refusal: unknown
  journals: StoredJournal[]
  parts: Part[]
}

interface Readable extends Partial<Pick<Part, 'origin' | 'sum' | 'times'>> {
  load(): Promise<ReadableJournal>
}

/** Answers questions about a time from all journals of a node, and of the nodes that had its name before. */
export class Questions {
  readonly #node: NodeContext
  readonly #running: RunningJournal
  readonly #held: HeldJournals

  constructor(node: NodeContext, running: RunningJournal, held: HeldJournals) {
    this.#node = node
    this.#running = running
    this.#held = held
  }

  async recall(peer: string | undefined, time: number, signal: AbortSignal): Promise<MemoryDocument> {
    const state = await this.#findState(peer, time, signal)
    if (state.note === undefined && state.isTextMissing === undefined) return withClocks(this.#node, state)
    const { note: _note, record: _record, isTextMissing: _isMissing, ...values } = state
    const at = Date.parse(state.time)
    const memories = await Array.fromAsync(this.snapshots({ peer, from: at, to: at }, signal))
    const { note, record, isTextMissing } = memories.find(({ index }) => index === state.index) ?? {}
    const said = {
      ...(note !== undefined && { note }),
      ...(record && { record }),
      ...(isTextMissing && { isTextMissing }),
    }
    return withClocks(this.#node, { ...values, ...said })
  }

  /** It looks further, in the end at other nodes, until it has the entries on both sides of the time. */
  async #findState(peer: string | undefined, time: number, signal: AbortSignal): Promise<MemoryDocument> {
    refuseFuture(time, this.#node.clock.now())
    const current = await this.#held.entriesOf(peer).catch(() => undefined)
    const found: Placed[] = current ? await findAround(current, time) : []
    const isLive = current !== undefined && this.#isConnected(await this.#held.peerIdOf(peer))
    if (isEnclosed(found, time, isLive)) return recall(found, time, peer)
    const subject = await this.#findOrName(peer, signal)
    const failures: unknown[] = []
    const times: [number, number] = [Math.max(0, time - LONGEST_SILENCE_MS), time]
    const look = async (all: Readable[]): Promise<void> => {
      for (const { origin, load } of all)
        await load()
          .then(async (store) => found.push(...(await findAround(store, time, origin))))
          .catch((error: unknown) => failures.push(error))
    }
    const before = subject.parts.findLast((part) => part.times[1] < times[0])
    const after = subject.parts.find((part) => part.times[0] > time)
    await look([...(await listReadable(subject, times)), ...[before ?? [], after ?? []].flat()])
    if (!isEnclosed(found, time)) await look(await this.#running.exchange.search({ ...subject.about, times }, signal))
    if (found.length === 0 && subject.current === undefined) throw failures[0] ?? subject.refusal
    try {
      return recall(found, time, peer)
    } catch (error) {
      throw failures[0] ?? error
    }
  }

  /** Proves the entry of this node that has this index and time, in whichever journal it is. */
  async prove(index: number, time: number, signal: AbortSignal): Promise<string> {
    const [{ about, journals, parts }, times] = [await this.#find(undefined, signal), [time, time] as [number, number]]
    for (const journal of journals) parts.unshift(...(await cutJournal(journal, { times })))
    for (const list of [() => parts, () => this.#running.exchange.search({ ...about, times }, signal)])
      for (const part of (await list()).filter(
        (one) => one.from <= index && index < one.to && overlaps(one.times, times),
      )) {
        const stretch = await part.load()
        const proof = readEntry(stretch.data.entries[index - part.from]!).t === time && stretch.prove(index)
        if (proof) return proof
      }
    throw new CodedError('E_JOURNAL_EMPTY', `no signed journal of this node has an entry ${index} of that time`)
  }

  async *list(peer: string | undefined, listing: Listing, signal: AbortSignal): AsyncGenerator<JournalRow> {
    const { from, to = Infinity, limit } = listing
    const all = (await this.#gather(peer, [from ?? 0, to], signal)).flat()
    let rows: JournalRow[] = []
    if (from === undefined) all.sort((a, b) => (b.times?.[1] ?? Number.MAX_VALUE) - (a.times?.[1] ?? Number.MAX_VALUE))
    for (const { origin, times, load } of all) {
      const open: Times | false =
        rows.length === limit &&
        (from === undefined ? [Date.parse(rows[0]!.time), to] : [from, Date.parse(rows.at(-1)!.time)])
      if (open && times && !overlaps(times, open)) continue
      const known = new Set(rows.map(({ index, time }) => `${index} ${time}`))
      for await (const row of listEntries(await load(), listing, signal))
        if (!known.has(`${row.index} ${row.time}`)) rows.push(origin === undefined ? row : { ...row, origin })
      rows.sort((a, b) => Date.parse(a.time) - Date.parse(b.time) || a.index - b.index)
      rows = from === undefined ? rows.slice(-limit) : rows.slice(0, limit)
    }
    yield* rows
  }

  /** Lists the memories of one node, or of all whose journals this full node has. */
  async *snapshots(
    { peer, all, ...selection }: Selection & { peer?: string | undefined; all?: boolean | undefined },
    signal: AbortSignal,
  ): AsyncGenerator<MemoryDocument> {
    const writers = all === true ? await this.#listWriters(signal) : [await this.#writer(peer, signal)]
    yield* selectMemories(this.#node, (memories) => this.#findTexts(memories, signal), writers, selection)
  }

  /** Finds the entry of a memory by its place, or by the CID of its block. */
  async findSnapshot(sought: SoughtSnapshot, signal: AbortSignal): Promise<FoundSnapshot | undefined> {
    const times: Times = 'cid' in sought ? [0, LAST_DATE_MS] : [sought.time, sought.time]
    for (const { peerId, find } of await this.#listWriters(signal, 'cid' in sought ? undefined : sought.writer))
      for (const { origin, index, phase, remark, cid } of await find(times)) {
        const writer = origin === undefined ? peerId : findWriter({ origin })
        if ('cid' in sought ? cid !== sought.cid : writer !== sought.writer || index !== sought.index) continue
        return { writer, time: phase.t, index, isInJournal: remark.note !== '' || remark.record !== undefined }
      }
    return undefined
  }

  async #findTexts(memories: Parameters<Remarks['find']>[0], signal: AbortSignal): Promise<Found[]> {
    const { remarks, past } = this.#running
    const found = await remarks.find(memories, signal)
    if (memories.every(([, { hash }], at) => hash === undefined || found[at] !== undefined)) return found
    await past.takeSealedRemarks(signal)
    return remarks.find(memories, signal)
  }

  async #writer(peer: string | undefined, signal: AbortSignal): Promise<Writer> {
    await this.#running.refreshCopy(await this.#held.peerIdOf(peer).catch(() => ''))
    const { about, journals, parts } = await this.#findOrName(peer, signal)
    const { peerId } = about
    const name = (await this.#held.names()).get(peerId) ?? [...parts, ...journals].at(-1)?.name ?? peerId
    const find: Writer['find'] = async (times) =>
      findSnapshots((await this.#gather(peer, times, signal)).flat(), times, signal)
    return { peerId, name, find }
  }

  /** A member whose journal has never been copied has no memories here. */
  async #listWriters(signal: AbortSignal, only?: string): Promise<Writer[]> {
    const [{ past }, { membership, network }] = [this.#running, this.#node]
    const connected = network.libp2p.getPeers().filter((peer) => membership.member(peer)?.cell === membership.self.cell)
    const stored = [...(await past.listJournals()), ...past.archive.parts, ...(await past.listPinned(signal))]
    const peerIds = new Set([membership.self.peerId, ...stored.map(findWriter), ...connected.map(String)])
    const chosen = [...peerIds].filter((peerId) => (only ?? peerId) === peerId)
    const orNone = (error: unknown): [] => {
      if (!['E_JOURNAL_NO_COPY', 'E_MEMBER_UNKNOWN'].includes(codeOf(error))) throw error
      return []
    }
    const writers = await Promise.all(chosen.map((peerId) => this.#writer(peerId, signal)))
    return writers.map((writer) => ({ ...writer, find: (times) => writer.find(times).catch(orNone) }))
  }

  async *history(peer: string | undefined, range: Range, signal: AbortSignal): AsyncGenerator<HistoryRow> {
    const { from, to, points } = range
    // The page polls with this range to learn whether there is any value, which must not fetch journals.
    const isProbe = from === 0 && points === 1
    const [near, far] = await this.#gather(peer, [from, to], signal, !isProbe)
    if (far.length > MAX_READ_PARTS)
      throw new CodedError(
        'E_JOURNAL_LONG',
        'other nodes have earlier journals of that time, but the range is too large to fetch',
        {
          hint: 'ask for a shorter time, or ask a full node of this cell with --peer',
        },
      )
    const all = [...near, ...far]
    if (all.length === 1) return yield* history(await all[0]!.load(), range)
    const widthMs = Math.max(1, (to - from + 1) / points)
    const intervals = new Map<number, Summary[]>()
    for (const { sum, load } of all) {
      signal.throwIfAborted()
      const isSummed = sum && sum.from >= from && sum.to <= to && (all.length > MAX_READ_PARTS || points === 1)
      const own = new Map<number, Summary>()
      for await (const value of isSummed ? [sum] : await valuesBetween(await load(), range)) {
        const middle = (value.from + value.to) / 2
        const at = Math.floor((middle - from) / widthMs)
        // Journals overlap after a restore, and a time must count once.
        if (value.count === 0 || intervals.get(at)?.some((one) => one.from <= middle && middle <= one.to)) continue
        own.set(at, own.has(at) ? joined([own.get(at)!, value]) : value)
      }
      for (const [at, value] of own) intervals.set(at, [...(intervals.get(at) ?? []), value])
    }
    for (const [, values] of [...intervals].sort(([a], [b]) => a - b)) yield formatHistoryRow(joined(values))
  }

  /** Lists what is known here, and what only other nodes have. A light node asks them, because it keeps no copies. */
  async #gather(
    peer: string | undefined,
    [from, to]: Times,
    signal: AbortSignal,
    mayAsk = true,
  ): Promise<[Readable[], Part[]]> {
    const subject = await this.#findOrName(peer, signal)
    const { about, current, journals, parts } = subject
    const far: Part[] = []
    if (mayAsk && this.#node.membership.self.role === 'light' && from < ((await current?.firstTime()) ?? Infinity)) {
      const times: [number, number] = [from, Math.min(Math.ceil(to), LAST_DATE_MS)]
      const offered = await this.#running.exchange.search({ ...about, times }, signal, Infinity)
      const live = new Set(offered.flatMap(({ isLive, origin }) => (current && isLive ? origin : [])))
      const held = new Coverage([...journals.map(asHolding), ...parts])
      for (const part of offered) {
        if (live.has(part.origin) || !overlaps(part.times, times)) continue
        // A comparison may fetch the stretch, so only the first ones are compared.
        if (far.length <= MAX_READ_PARTS && (await held.findLacking(part)) === part.to) continue
        held.add(part)
        far.push(part)
      }
    }
    return [await listReadable(far.length > 0 ? subject : requireKnown(subject), [from, to]), far]
  }

  /** Other nodes may know a name that this one does not. */
  #findOrName(peer: string | undefined, signal: AbortSignal): Promise<Subject> {
    return this.#find(peer, signal).catch((refusal: unknown): Subject => {
      if (peer === undefined || codeOf(refusal) !== 'E_MEMBER_UNKNOWN') throw refusal
      return { about: { peerId: peer, name: peer }, current: undefined, refusal, journals: [], parts: [] }
    })
  }

  #isConnected(peerId: string): boolean {
    const { membership, network } = this.#node
    return peerId === membership.self.peerId || network.libp2p.getPeers().some((peer) => `${peer}` === peerId)
  }

  async #find(text: string | undefined, signal: AbortSignal): Promise<Subject> {
    const [{ past }, { membership }] = [this.#running, this.#node]
    const journals = await past.listJournals()
    const parts = [...past.archive.parts, ...(await past.listPinned(signal))].sort((a, b) => a.times[0] - b.times[0])
    const known = [...parts, ...journals].map((one) => ({ cell: undefined, ...one, peerId: findWriter(one) }))
    const namesakes = known.filter(({ name }) => name !== '' && name === (text ?? membership.self.name))
    const peerId = await this.#held.peerIdOf(text).catch((error: unknown) => {
      const isOneCell = new Set(namesakes.flatMap(({ cell }) => cell ?? [])).size <= 1
      const present = new Set(namesakes.map((one) => one.peerId).filter((one) => this.#isConnected(one)))
      if (!isOneCell || present.size > 1) throw error
      const unnamed = codeOf(error) === 'E_MEMBER_UNKNOWN' ? known : []
      return [...present][0] ?? namesakes.at(-1)?.peerId ?? peerIdNamed(unnamed, text!) ?? Promise.reject(error)
    })
    const cell =
      membership.member(peerId)?.cell ?? known.findLast((one) => one.peerId === peerId)?.cell ?? membership.self.cell
    const former = namesakes.filter(
      (one) => (one.cell ?? membership.self.cell) === cell && !this.#isConnected(one.peerId),
    )
    const writers = new Set([peerId, ...former.map((one) => one.peerId)])
    const isMeant = (one: { origin: string }): boolean => writers.has(findWriter(one))
    let refusal: unknown
    const current = await this.#held.entriesOf(peerId).catch((error: unknown) => void (refusal = error))
    const about = { peerId, ...(cell === membership.self.cell && { name: text ?? membership.self.name }) }
    return { about, current, refusal, journals: journals.filter(isMeant), parts: parts.filter(isMeant) }
  }
}

function requireKnown(subject: Subject): Subject {
  if (subject.current === undefined && subject.journals.length + subject.parts.length === 0) throw subject.refusal
  return subject
}

/** Lists the current journal, the other whole ones, and then the stretches of these times that add to them. */
async function listReadable({ current, journals, parts }: Subject, times: Times): Promise<Readable[]> {
  const all: Readable[] = current ? [{ load: async () => current }] : []
  for (const { origin, store } of journals) if (store !== current) all.push({ origin, load: async () => store })
  const held = new Coverage(journals.map(asHolding))
  for (const part of parts) if (overlaps(part.times, times) && (await held.findLacking(part)) < part.to) all.push(part)
  return all
}
