import { fileURLToPath } from 'node:url'
import { heldAgainst, type Bench, type Figure } from '../figure.ts'
import { onLoopbackOnly } from '../loopback-only.ts'
import { ThreeEtcds } from './cell-etcd.ts'
import type { IdleDay } from './quiet-inside.ts'

const INSIDE = fileURLToPath(new URL('./quiet-inside.ts', import.meta.url))
/** The default spans one idle epoch of a new mesh. */
const WINDOW_S = Number(process.env['BENCH_IDLE_S'] ?? 300)
/** The cell forms, and V8 compiles and shrinks its heap, before the window opens. */
const SETTLE_S = Math.min(120, 2 * WINDOW_S)
const KILLS = Number(process.env['BENCH_KILLS'] ?? 5)

/** An idle cell of three and three idle etcds run at the same time, each in a network namespace of its own. */
export const benchQuiet: Bench = async (peers) => {
  const version = peers.has('etcd') ? ThreeEtcds.version() : undefined
  const longestMs = (SETTLE_S + WINDOW_S + 60 * KILLS + 240) * 1000
  const measure = (who: string) =>
    onLoopbackOnly<IdleDay>(INSIDE, [who, SETTLE_S, WINDOW_S, KILLS].map(String), longestMs)
  const [ours, etcd] = await Promise.all([measure('cell'), version === undefined ? undefined : measure('etcd')])
  const [cpu, bytes, packets] = listFigures('', ours)
  const theirs = etcd === undefined ? [] : listFigures('etcd: ', etcd)
  return {
    figures: [
      heldAgainst(cpu!, theirs[0], '≤'),
      { ...bytes!, target: '≤ 200' },
      packets!,
      ...theirs,
      ...ours.elections,
    ],
    remarks: [
      `The counts of ${WINDOW_S} s, which begin ${SETTLE_S} s after the start, are scaled to a day.`,
      ...(peers.has('etcd') ? [ThreeEtcds.describe()] : []),
    ],
  }
}

function listFigures(prefix: string, { cpuMs, bytes, packets }: IdleDay): Figure[] {
  return [
    { name: `${prefix}CPU time of a member in a day`, value: cpuMs / 3 / 60_000, unit: 'min' },
    { name: `${prefix}bytes of packets in a day`, value: bytes / 1e6, unit: 'MB' },
    { name: `${prefix}packets in a day`, value: packets, unit: 'packets' },
  ]
}
