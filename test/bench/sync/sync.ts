import { readGridTable } from '../../../bootstrap/recording/grid-table.ts'
import { modelOutage } from '../../../bootstrap/recording/outage-model.ts'
import type { Report } from '../figure.ts'
import { measureSites, replayEvents } from './events.ts'
import { benchOscillators } from './oscillators.ts'
import { countPulseEpochs, replayPulse } from './pulse.ts'
import { readRecording, syntheticRecording } from './recording.ts'
import { largeMesh, smallMesh } from './sites.ts'

/** What real sites sign about a recording of the mains, and how oscillators fall into step. */
export async function benchSync(): Promise<Report> {
  const path = process.env['BENCH_MAINS']
  const recording = path === undefined ? syntheticRecording() : await readRecording(path)
  const pulse = process.env['BENCH_PULSE']
  const table = process.env['BENCH_GRID']
  const outage = table === undefined ? modelOutage() : await readGridTable(table)
  if (outage.nominalHz !== 50) throw new Error('BENCH_GRID must name a table of a grid of 50 Hz')
  // These meshes are idle most of the time. The oscillators need the machine for themselves.
  const meshes = await Promise.allSettled([smallMesh(recording), largeMesh(recording), countPulseEpochs()])
  const figures = meshes.flatMap((result) => {
    if (result.status === 'rejected') throw result.reason
    return result.value
  })
  const lowestHz = Math.min(...outage.hz).toFixed(3)
  const credit = lowestHz === '48.787' ? ' It is NESO’s recording of Britain on 9 August 2019.' : ''
  const remarks = [
    path === undefined
      ? 'The mains were synthesised, because BENCH_MAINS names no recording.'
      : 'Four sites of two operators hear one recording of real mains, with lags of up to 120°. Events stretch its time.',
    table === undefined
      ? 'The outage is a model of Britain’s in 2019, because BENCH_GRID names no recording.'
      : `The outage’s waves are made from a grid’s recorded frequency, whose lowest value is ${lowestHz} Hz.${credit}`,
    `The pulse is ${pulse === undefined ? 'synthesised, with four artefacts of four seconds, because BENCH_PULSE names no recording' : 'a recording'}.`,
    'The outage, the pulse, the false islands and the vector errors are replayed in virtual time. The split and the Emissary come from meshes of two real sites.',
    'In the row with noise, three of the four sites send the same noise, as if two of them echoed the third.',
    'The rules of a large mesh ran on four real nodes, with their limit lowered from 32 nodes to 3. The traffic among 10,000 is derived: it adds the phases, the heartbeats and the signatures of 62 more cells to that of such a site.',
  ]
  return {
    figures: [
      ...figures,
      ...(await measureSites()),
      ...replayEvents(outage),
      await replayPulse(pulse),
      ...(await benchOscillators()),
    ],
    remarks,
  }
}
