import { isQuiet } from '../../../consensus/chain/pace.ts'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { rest as pause } from '../../../protocols/shared/pause.ts'
import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { ndjson } from '../../base/http/answer.ts'
import { serve } from '../../base/http/serve.ts'
import type { JournalConfig } from './config.ts'
import { epochOf } from './fixed-by.ts'
import { HeldJournals } from './held.ts'
import { memoryAt } from './memory.ts'
import { orderOf } from './order.ts'
import { history, listEntries, prove } from './reader.ts'
import * as route from './routes.ts'
import { COPIES, RunningJournal } from './running.ts'
import type { JournalStore } from './store.ts'
import { tailEntries } from './tail.ts'
import { readResource } from './tiles.ts'
import { MAX_LISTED_WITNESSES } from './visits.ts'

/** A site signs its next report after one epoch. The second epoch names that report, and the third carries it. */
const EPOCHS_TO_CARRY = 3
const CARRY_TIMEOUT_MS = 8000
const LIMIT_PACE = { everyMs: 600_000, delayMs: 10_000 }

async function* knownWitnesses({ network }: NodeContext, most: number): AsyncGenerator<object> {
  const known = await network.peers({ role: 'witness' })
  const best = known.sort((a, b) => Number(b.connected) - Number(a.connected)).slice(0, most)
  yield* best.map(({ peerId, name, role, cell, addresses }) => ({ peerId, name, role, cell, addresses }))
}

/** The journal on this node, and the answers to questions about it. */
export function create(node: NodeContext, config: JournalConfig): RunningFeature {
  const running = new RunningJournal(node, config)
  const copies = COPIES[node.membership.self.role]
  const held = new HeldJournals(node.membership, running)
  const storeOf = async (peer: string | undefined): Promise<JournalStore> => (await held.of(peer)).store
  return {
    start: () => running.start(),
    stop: () => running.stop(),
    tasks: [{ name: 'limit the size of the journals', ...LIMIT_PACE, run: (signal) => running.limitSize(signal) }],
    checks: () => running.checks(),
    answers: {
      async *journal() {
        yield await running.head()
      },
      witness: () => running.witnessed(),
      witnesses: ({ uncapped }) => knownWitnesses(node, uncapped === true ? Infinity : MAX_LISTED_WITNESSES),
    },
    handlers: [
      serve(route.listJournal, async (call) => {
        const { peer, follow, ...listing } = call.params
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
      serve(route.journalStatus, () => running.head()),
      serve(route.renewJournal, () => running.renew()),
      serve(route.showMemory, async ({ params: { time, peer } }) =>
        memoryAt(await held.entriesOf(peer), time, node.clock.now()),
      ),
      serve(route.takeSnapshot, ({ params: { note } }) => running.snapshot(note)),
      serve(route.journalHistory, async ({ params: { to = node.clock.now(), peer, ...range } }) =>
        history(await held.entriesOf(peer), { ...range, to }),
      ),
      serve(route.proveEntry, ({ params: { index, size } }) =>
        textOf(size === undefined ? running.prove(index) : prove(running.journal, index, { size, signatures: [] })),
      ),
      serve(route.fixedBy, async ({ params: { index }, signal }) => {
        const find = () => epochOf(node.operations.mesh, running.journal, index)
        const found = await find()
        return found.height === null && (await carryFreshReport(node, signal)) ? find() : found
      }),
      serve(route.readTlog, async ({ params: { rest } }) => {
        const [peer = '', ...path] = rest.split('/')
        return readResource(await held.of(peer), path.join('/'))
      }),
      ...(copies === 'none' ? [] : [serve(route.listWitnessed, () => running.witnessed())]),
    ],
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
