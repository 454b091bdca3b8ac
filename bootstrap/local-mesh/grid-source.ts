import { basename } from 'node:path'
import type { GridCurve } from '../recording/grid-curve.ts'
import { readGridTable, type TableChoice } from '../recording/grid-table.ts'
import { modelOutage, NESO_URL } from '../recording/outage-model.ts'

/** What `--grid` replays, and the words that tell the user what it is. */
export interface GridSource {
  curve: GridCurve
  title: string
  /** The heading of the column of its frequencies. */
  heading: string
  notice: string
}

/** @param file - a table of times and frequencies; without one, the model of an outage is replayed */
export async function chooseSource(file: string | undefined, choice: TableChoice): Promise<GridSource> {
  if (file === undefined)
    return {
      curve: modelOutage(),
      title: 'a model of Britain’s outage of 9 August 2019',
      heading: 'MODEL',
      notice:
        'The model is computed from a few published figures, and is no recording. Its waves carry today’s times.\n' +
        `npm start -- --grid FILE replays a recording, such as the one that NESO publishes at ${NESO_URL}`,
    }
  const { notes, ...curve } = await readGridTable(file, choice)
  const made = 'The waves are made from the recorded frequency, and they carry today’s times.'
  const notice = [made, ...notes.map((note) => `note: ${note}`)].join('\n')
  return { curve, title: basename(file), heading: 'RECORDED', notice }
}
