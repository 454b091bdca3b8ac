import { fromSorted, pathTo, root } from '../../../consensus/cell-state/index.ts'
import { versionsIn } from '../../../consensus/light/name-proof.ts'
import { ownWork } from '../../../node/base/http/caller.ts'
import * as dagCbor from '@ipld/dag-cbor'
import type { CellState } from '../../../node/mesh/cell/types.ts'
import { agreedNames } from '../../../node/files/pins/marks/name-readers.ts'
import { OwnNames } from '../../../node/files/names/own-names.ts'
import { quantile, type Figure, type Report } from '../figure.ts'

const COUNT = 100_000
const CID = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'
const BY = '12D3KooWBmAwcd4PJNJvfV89HwE48nwkRmAgo8Vy3uQEyNNHBox2'
/** Two of them have no common order, so that no cache helps. */
const STRIDE = 7919

/** A cell with a hundred thousand names: how long one question takes. */
export async function benchNames(): Promise<Report> {
  const all = Array.from({ length: COUNT }, (_, at) => `name-${String(at).padStart(6, '0')}`)
  const value = dagCbor.encode([[CID, BY, 1_700_000_000_000]])
  const tree = fromSorted(all.map((name) => [agreedNames.keyOf(name), value] as const))
  const state = root(tree).bytes
  const own = new OwnNames(
    { tree, read: async () => undefined } as CellState,
    { notesFor: async () => [], allNotes: async () => new Map() },
    () => false,
  )
  const nameAt = (turn: number): string => all[(turn * STRIDE) % COUNT]!
  const prove = (turn: number) => versionsIn(state, nameAt(turn), pathTo(tree, agreedNames.keyOf(nameAt(turn))))
  const mistype = (turn: number): void => {
    try {
      own.refuse(nameAt(turn).replace('-', ''))
    } catch {
      // It is refused: how long the search for the nearest takes is the question.
    }
  }
  const { signal } = new AbortController()
  return {
    figures: [
      await timed('first page of `name ls`', '≤ 50', 100, () => own.page({ limit: 100 }, () => true, ownWork(signal))),
      await timed('resolving a name', '≤ 1', 10_000, (turn) => own.history(nameAt(turn), ownWork(signal))),
      await timed('proving a name and checking the proof', undefined, 1_000, prove),
      await timed('refusing a name that there is not, with the nearest', undefined, 100, mistype),
    ],
    remarks: [`A cell with ${COUNT.toLocaleString('en')} names; 95 of 100 questions take no longer.`],
  }
}

async function timed(
  name: string,
  target: string | undefined,
  turns: number,
  ask: (turn: number) => unknown,
): Promise<Figure> {
  const times: number[] = []
  for (let turn = 0; turn < turns; turn++) {
    const started = performance.now()
    await ask(turn)
    times.push(performance.now() - started)
  }
  return { name, value: quantile(times, 0.95), unit: 'ms', ...(target !== undefined && { target }) }
}
