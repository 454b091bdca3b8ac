import { Readable } from 'node:stream'
import { isQuiet } from '../../../consensus/chain/pace.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { rest as pause } from '../../../protocols/shared/pause.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { PeriodicTask } from '../../base/host/scheduler.ts'
import { ndjson } from '../../base/http/answer.ts'
import { serve, type Call, type Handler } from '../../base/http/serve.ts'
import type { JournalConfig } from './config.ts'
import { withClocks } from './epoch-clocks.ts'
import { epochOf } from './fixed-by.ts'
import { HeldJournals } from './held.ts'
import { SNAPSHOT_BLOCK } from './memory.ts'
import type { Questions } from './past/questions.ts'
import { Observer } from './observing/observer.ts'
import { orderOf } from './order.ts'
import { listEntries, prove } from './reader.ts'
import type * as routes from './routes.ts'
import { COPIES, RunningJournal } from './running.ts'
import type { JournalHead } from './schemas.ts'
import type { JournalStore } from './store.ts'
import { tailEntries } from './tail.ts'
import { readResource } from './tiles.ts'
import { MAX_LISTED_WITNESSES } from './visits.ts'
import { FOUNDER_RAFT_ID, generationOf, memberOf } from '../../../consensus/cell-state/index.ts'
import { CodedError, messageOf } from '../../../protocols/shared/errors.ts'
import { streamCell } from '../../mesh/calls/index.ts'
import { writerIn } from './remarks/format.ts'
import type { ParamsOf } from '../../base/http/route.ts'
import type { Journals } from './feature.ts'
import { pinnedMemory } from './past/past.ts'
import { listKnownNodes } from './known-nodes.ts'

/** A site signs its next report after one epoch. The second epoch names that report, and the third carries it. */
const EPOCHS_TO_CARRY = 3
const CARRY_TIMEOUT_MS = 8000
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const LIMIT_PACE = { everyMs: 600_000, delayMs: 10_000 }

async function* knownWitnesses({ network }: NodeContext, most: number): AsyncGenerator<object> {
  const known = await network.peers({ role: 'witness' })
  const best = known.sort((a, b) => Number(b.connected) - Number(a.connected)).slice(0, most)
  yield* best.map(({ peerId, name, role, cell, addresses }) => ({ peerId, name, role, cell, addresses }))
}

async function readStatus(running: RunningJournal): Promise<JournalHead> {
  return { ...(await running.head()), ...(running.exchange.isAlone && { isAlone: true }) }
}

function listAnswers(node: NodeContext, running: RunningJournal): NonNullable<RunningFeature['answers']> {
  return {
    async *journal() {
      yield await running.head()
    },
    witness: () => running.witnessed(),
    witnesses: ({ uncapped }) => knownWitnesses(node, uncapped === true ? Infinity : MAX_LISTED_WITNESSES),
  }
}

/** The journal on this node, and the answers to questions about it. */
export function create(node: NodeContext, config: JournalConfig): RunningFeature<Journals> {
  const running = new RunningJournal(node, config)
  const observer = new Observer(node, running, 1000 * config.observe_s)
  const held = new HeldJournals(node.membership, running)
  const storeOf = async (peer: string | undefined): Promise<JournalStore> => (await held.of(peer)).store
  const ask = async () => new (await import('./past/questions.ts')).Questions(node, running, held)
  return {
    provides: {
      ...provide(node, running),
      findSnapshot: async (...asked) => (await ask()).findSnapshot(...asked),
      findSnapshots: async (...asked) => Readable.from((await ask()).snapshots(...asked)).toArray(),
    },
    start: () => running.start((headAtStop) => observer.open(headAtStop)),
    stop: () => running.stop(),
    handlers: running.servePeers(),
    tasks: listTasks(observer),
    checks: () => [...running.checks(), ...observer.checks()],
    answers: listAnswers(node, running),
    serveRoutes: (route: typeof routes) => [
      serve(route.listJournal, async (call) => {
        const { peer, follow, earlier, ...listing } = call.params
        if (earlier && !follow && listing.after === undefined) return (await ask()).list(peer, listing, call.signal)
        if (!follow) return listEntries(await held.entriesOf(peer), listing, call.signal)
        // A refusal must precede the response, and the response starts at once, without waiting for the first entry.
        await storeOf(peer)
        return ndjson(
          call,
          tailEntries(() => storeOf(peer), listing, call.signal),
          { live: true },
        )
      }),
      serve(route.orderEntries, ({ params: { first, second }, signal }) =>
        orderOf({ held, epochOf: epochOf.bind(undefined, node.operations.mesh) }, [first, second], signal),
      ),
      ...ownHandlers(route, observer),
      serve(route.showMemory, async ({ params: { time, peer }, signal }) => (await ask()).recall(peer, time, signal)),
      serveSnapshots(node, route, ask),
      serve(route.journalHistory, async ({ params: { to = node.clock.now(), peer, ...range }, signal }) =>
        (await ask()).history(peer, { ...range, to }, signal),
      ),
      serve(route.proveEntry, async ({ params: { index, size, time }, signal }) => {
        if (time !== undefined) return textOf((await ask()).prove(index, time, signal))
        return textOf(
          size === undefined ? running.prove(index) : prove(running.journal, index, { size, signatures: [] }),
        )
      }),
      serve(route.fixedBy, async ({ params: { index }, signal }) => {
        const find = () => epochOf(node.operations.mesh, running.journal, index)
        const found = await find()
        return found.height === null && (await carryFreshReport(node, signal)) ? find() : found
      }),
      serve(route.readTlog, async ({ params: { rest } }) => {
        const [peer = '', ...path] = rest.split('/')
        return readResource(await held.of(peer), path.join('/'))
      }),
      ...(COPIES[node.membership.self.role] === 'none' ? [] : [serve(route.listWitnessed, () => running.witnessed())]),
    ],
  }
}

function listTasks(observer: Observer): PeriodicTask[] {
  const { node, running, everyMs } = observer
  return [
    { name: 'limit the size of the journals', ...LIMIT_PACE, run: createUpkeep(node, running) },
    { name: 'observe the journal', everyMs, delayMs: everyMs, run: () => observer.observe() },
  ]
}

function ownHandlers(route: typeof routes, observer: Observer): Handler[] {
  return [
    serve(route.journalStatus, () => readStatus(observer.running)),
    serve(route.showWitnessStatus, () => observer.observe()),
    serve(route.takeSnapshot, (call) => snapshot(observer.node, observer.running, call)),
    serve(route.renewJournal, () => observer.running.renew()),
  ]
}

function provide(node: NodeContext, running: RunningJournal): Omit<Journals, 'findSnapshot' | 'findSnapshots'> {
  return {
    listRemarks: () => running.remarks.store.all(),
    hasRemark: (key) => running.remarks.store.get(key) !== undefined,
    isForgotten: (key) => running.remarks.isForgotten(key),
    keepRemarks: (remarks) => running.remarks.store.put(remarks),
    async erase(keys) {
      await running.remarks.erase(keys)
      for (const writer of new Set(keys.map(writerIn))) await running.remarks.tell(writer).catch(() => undefined)
    },
    listFollowed: () => running.listFollowed(),
    listParts: () => running.past.listParts(),
    adopt: (parts) => running.past.adopt(parts),
    takeFrom: (peer) => running.exchange.takeFrom(peer),
    save: (...asked) => running.exchange.save(...asked),
    findSealingStart: () => findSealingStart(node, running),
    async prepareBackup(seals, signal) {
      await running.past.ready
      if (seals) await node.ifRunning(pinnedMemory)?.trySeal(signal)
      await running.storeHeads()
    },
  }
}

/** A cell that was founded together with this journal is new, so it keeps its memory from its second day on. */
function findSealingStart({ cellState, membership }: NodeContext, { createdAt }: RunningJournal): number | undefined {
  if (cellState === undefined || generationOf(cellState.tree) !== undefined) return undefined
  const own = memberOf(cellState.tree, membership.self.peerId)
  return own?.id === FOUNDER_RAFT_ID && own.since > createdAt - HOUR_MS ? own.since + DAY_MS : undefined
}

function createUpkeep(node: NodeContext, running: RunningJournal): (signal: AbortSignal) => Promise<void> {
  const startedAt = performance.now()
  return async (signal) => {
    await running.limitSize(signal)
    if (performance.now() - startedAt < HOUR_MS) return
    const start = findSealingStart(node, running)
    if (start === undefined || start - DAY_MS > node.clock.cutoff(DAY_MS)) return
    // Without a quorum, the next run tries again.
    await node
      .load(pinnedMemory)
      .then((memory) => memory.keepByDefault())
      .catch(() => undefined)
  }
}

async function snapshot(
  node: NodeContext,
  running: RunningJournal,
  { params, asker }: Call<ParamsOf<typeof routes.takeSnapshot>>,
) {
  const [{ journal }, { note, record }] = [running, params]
  const { origin, store } = journal
  const remark = { note, ...(record && { record: JSON.stringify(record) }) }
  const known = { nodes: listKnownNodes(node) }
  const state = { ...(await withClocks(node, await running.snapshot(remark))), ...known }
  const [entry] = await store.read(state.index)
  const taken = { origin, index: state.index, entry: entry!, ...known, note: params.shareNote ? params.note : '' }
  try {
    const pinned = await (await node.load(pinnedMemory)).pinSnapshot(taken, asker)
    journal.say({ kind: 'event', type: SNAPSHOT_BLOCK, data: { index: state.index, cid: pinned.cid ?? null } })
    await journal.settled()
    return { ...state, ...pinned }
  } catch (error) {
    return { ...state, isPinned: false, reason: messageOf(error) }
  }
}

async function* textOf(text: Promise<string>): AsyncGenerator<Uint8Array> {
  yield Buffer.from(await text)
}

/** Wakes a quiet chain, and waits until it carries a new report of this node. @returns false if there is nothing to wait for */
async function carryFreshReport({ chain, coherence }: NodeContext, signal: AbortSignal): Promise<boolean> {
  if (!isQuiet(chain.state.policy) || !coherence.isLive) return false
  const wanted = chain.state.height + EPOCHS_TO_CARRY
  const carried = new AbortController()
  const unsubscribe = chain.onFinal((_final, { height }) => void (height >= wanted && carried.abort()))
  chain.pace.wake(EPOCHS_TO_CARRY)
  await pause(CARRY_TIMEOUT_MS, anySignal([signal, carried.signal]))
  unsubscribe()
  return true
}

function serveSnapshots(node: NodeContext, route: typeof routes, ask: () => Promise<Questions>): Handler {
  return serve(route.listSnapshots, async ({ params: { since, until, ...given }, caller, signal }) => {
    const { timeOf } = await import('../../base/cli/time-argument.ts')
    const params = { ...given, ...(since && { from: timeOf(since) }), ...(until && { to: timeOf(until) }) }
    if (params.from > (params.to ?? Infinity)) throw new CodedError('E_PARAMETER', 'the range ends before it begins')
    if (params.all && params.peer !== undefined) throw new CodedError('E_PARAMETER', 'give either peer or all')
    // Only a full node has the journals of its whole cell.
    if (params.all && node.cellState === undefined)
      return streamCell(node, route.listSnapshots, params, { caller, signal })
    return (await ask()).snapshots(params, signal)
  })
}
