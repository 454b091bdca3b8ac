import { text } from 'node:stream/consumers'
import { expect } from 'chai'
import { fileOf } from '../../../../../node/extras/sensing/readings/export/file.ts'
import { stepsOf } from '../../../../../node/extras/sensing/readings/export/rows.ts'

async function* runsOf(...runs: [timeUs: number, value: number][][]) {
  for (const run of runs)
    yield {
      timesUs: Float64Array.from(run, ([timeUs]) => timeUs),
      values: Float64Array.from(run, ([, value]) => value),
    }
}

describe('an export of readings', () => {
  it('keeps a name as text, even if a spreadsheet would take it for a formula', async () => {
    const csv = await text(fileOf([{ name: '=SUM("a",1)', runs: runsOf([[1, -2.5]]) }], 'csv'))
    expect(csv).to.equal('time,site,value\n1970-01-01T00:00:00.000001Z,"\'=SUM(""a"",1)",-2.5\n')
  })

  it('gives one row for a step that spans two segments, and none for a step without readings', async () => {
    const runs = runsOf(
      [[0, 1]],
      [
        [59e6, 3],
        [180e6, 7],
      ],
    )
    expect(
      (await text(fileOf([{ name: 'a', runs }], 'csv', { stepOf: stepsOf(60) }))).split('\n').slice(1, -1),
    ).to.deep.equal(['1970-01-01T00:00:00.000000Z,"a",2,1,3,2', '1970-01-01T00:03:00.000000Z,"a",7,7,7,1'])
  })
})
