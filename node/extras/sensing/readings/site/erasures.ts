// A site's part of an erasure (protocols/readings/spec.md, "Amendments").
import { matcherOf } from '../../../../../protocols/readings/series.ts'
import { readAcceptanceMs } from '../acceptance.ts'
import type { Erasure } from '../format/amendments.ts'
import { KINDS } from './backlog.ts'
import { readOwnRecord, type SitePorts } from './hand-in.ts'
import type { KeptSignal } from './kept-signal.ts'

const ALL_TIME = { fromUs: 0, toUs: Infinity }

/** Erases from the backlog what it had before each new erasure, and tells the cell. */
export async function applyErasures(ports: SitePorts, kept: KeptSignal, signal: AbortSignal): Promise<void> {
  const [{ node, calls }, { backlog, terms }] = [ports, kept]
  // Either clock may be ahead of the one that dates an erasure.
  const hear = (cellMs: number): void => backlog.clock.hear(Math.min(cellMs, readAcceptanceMs(node)))
  const { amendments } = await readOwnRecord(ports, terms.signal, signal, hear)
  const erasures = amendments?.erasures.filter(({ isPending, atMs }) => isPending || atMs > backlog.erasedMs) ?? []
  // A full backlog must not keep an erasure from making room.
  if (erasures.length > 0) await Promise.allSettled([backlog.learn(erasures.at(-1)!), kept.sync()])
  let isTold = true
  for (const erasure of erasures) {
    // An erasure ends only after a hand-in, so a site can have missed one only if it was restored.
    if (!erasure.isPending && !backlog.mayMissErasures) continue
    const readings = await backlog.erase(erasure)
    const report = { op: 'erased', signal: terms.signal, atMs: erasure.atMs, readings } as const
    if (erasure.isPending) await calls.cell(node.membership.self.cell, report, signal).catch(() => (isTold = false))
  }
  backlog.mayMissErasures = !isTold
  if (!isTold || erasures.length === 0) return
  // A lost block of an old month must not stop the hand-in. The next one tries again.
  await releaseSeries(ports, kept, erasures, signal).then(
    () => backlog.noteErased(erasures),
    () => undefined,
  )
}

/** A series of which nothing is left gives up its place. */
async function releaseSeries(ports: SitePorts, kept: KeptSignal, erasures: Erasure[], signal: AbortSignal) {
  const { backlog, series, terms } = kept
  const matchers = erasures.map(({ where }) => matcherOf(Object.fromEntries(where)))
  const gone = new Set(series.names().filter((name) => matchers.some((matches) => matches(name))))
  if (gone.size === 0) return
  const { amendments } = await readOwnRecord(ports, terms.signal, signal)
  const index = { cell: ports.node.membership.self.cell, entries: amendments?.entries ?? [] }
  for await (const entry of ports.reader.segmentsIn(index, ALL_TIME, signal)) {
    for (const [name] of entry.series ?? []) gone.delete(name)
    if (gone.size === 0) return
  }
  await kept.sync()
  for (const kind of KINDS)
    for await (const { table } of backlog.portions(kind, backlog.next))
      for (const name of table.keys()) gone.delete(name)
  await series.clear((name) => gone.has(name))
}
