// Finds when each site was phase-locked. The lock is computed anew from the kept readings, so every node gives the same export.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { WINDOW_SLOTS } from '../../../../sensing/phase/index.ts'
import { LockReplay } from '../../../../sensing/signals/index.ts'
import { within, type Span } from '../format/columns.ts'
import type { SeriesRun } from '../format/merge.ts'
import { Lane, readAlong } from '../past/compare.ts'
import { select, type Reader, type Selection } from '../past/select.ts'
import type { SpanParams } from '../read-routes.ts'

/** The node does other work after so many comparisons. */
const PAIRS_PER_TURN = 256

/**
 * @param wanted - the sites that are exported; all sites are read
 * @returns the spans by peer id
 */
export async function findLockedSpans(
  reader: Reader,
  { name, from, to }: SpanParams,
  wanted: Selection['sites'],
): Promise<{ spans: Map<string, Span[]>; missing: string[] }> {
  if (wanted.some(({ root }) => root.v > 1))
    throw refuse(`${name} holds many series, and a phase lock is not measured for those`)
  const slotMs = Math.max(...wanted.map(({ slotUs }) => slotUs)) / 1000
  // The lock at the beginning of the span rests on the slots before it.
  const wider = { from: Math.max(0, (from ?? 0) - WINDOW_SLOTS * slotMs), ...(to !== undefined && { to: to + slotMs }) }
  const { sites, span, missing } = await select(reader, { name, ...wider })
  if (sites.length < 2 && missing.length === 0)
    throw refuse(`only one site keeps ${name}, and a lock needs the readings of two`)
  const spans = new Map(wanted.map(({ peerId }): [string, Span[]] => [peerId, []]))
  const plain = sites.filter(({ root }) => root.v === 1)
  for (const alike of Map.groupBy(plain, ({ rhythmHz, slotUs }) => `${rhythmHz} ${slotUs}`).values())
    await replay(reader, alike, span, spans)
  return { spans, missing }
}

async function replay(
  { node, store, signal }: Reader,
  sites: Selection['sites'],
  span: Span,
  spans: Map<string, Span[]>,
): Promise<void> {
  const { rhythmHz, slotUs } = sites[0]!
  const members = sites.map(({ peerId, root }) => ({ peerId, cell: root.cell }))
  const locks = new LockReplay(
    { omega: rhythmHz && 2 * Math.PI * rhythmHz, slotUs },
    members,
    node.chain.state.operators,
  )
  const lanes = sites.map((site) => new Lane({ ...site, runs: store.read(site, span, signal) }))
  let pairs = 0
  try {
    await readAlong(lanes, async (ready) => {
      const numbers = new Set([...ready.values()].flatMap((slots) => [...slots.keys()]))
      for (const number of [...numbers].sort((a, b) => a - b)) {
        locks.add(
          number,
          lanes.map((lane) => ready.get(lane)!.get(number)),
        )
        for (const [at, { peerId }] of sites.entries()) {
          const found = spans.get(peerId)
          if (found === undefined) continue
          if (locks.isLocked(at)) {
            const fromUs = found.at(-1)?.toUs === number * slotUs ? found.pop()!.fromUs : number * slotUs
            found.push({ fromUs, toUs: (number + 1) * slotUs })
          }
          if ((pairs += sites.length) > PAIRS_PER_TURN) pairs = await nextTurn(0, { signal })
        }
      }
    })
  } finally {
    await Promise.all(lanes.map((lane) => lane.close()))
  }
}

/** The runs and the spans must both be in order. */
export async function* keepWithin(runs: AsyncIterable<SeriesRun>, spans: readonly Span[]): AsyncGenerator<SeriesRun> {
  let first = 0
  for await (const run of runs) {
    while (first < spans.length && spans[first]!.toUs <= run.timesUs[0]!) first += 1
    for (let at = first; at < spans.length && spans[at]!.fromUs <= run.timesUs.at(-1)!; at++)
      yield within(run, spans[at]!)
  }
}

function refuse(message: string): CodedError {
  return new CodedError('E_INVALID_INPUT', message, { hint: 'leave out --only-locked' })
}
