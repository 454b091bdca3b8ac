import { expect } from 'chai'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { chooseSource } from '../../../bootstrap/local-mesh/grid-source.ts'
import { findExtreme, formatTime, STEP_S, type GridCurve } from '../../../bootstrap/recording/grid-curve.ts'
import { readGridTable } from '../../../bootstrap/recording/grid-table.ts'
import { modelOutage } from '../../../bootstrap/recording/outage-model.ts'
import { makeWavePhase } from '../../../bootstrap/recording/wave.ts'

const hzAt = ({ hz }: GridCurve, second: number): number => hz[Math.round(second / STEP_S)]!

describe('the model of Britain’s outage', () => {
  it('is lowest at the published time and frequency, and begins and ends at 50 Hz', () => {
    const model = modelOutage()
    const lowest = findExtreme(model.hz, 50)
    expect(formatTime(model, model.startS + lowest * STEP_S)).to.equal('15:53:49')
    expect([model.hz[0], model.hz[lowest], model.hz.at(-1)]).to.deep.equal([50, 48.8, 50])
  })

  it('is called a model, and says where the recording is', async () => {
    const { title, heading, notice } = await chooseSource(undefined, {})
    for (const text of [title, heading, notice]) expect(text).to.match(/model/i)
    expect(notice).to.include('neso.energy')
  })

  it('gives a wave that turns by the integral of its frequency', () => {
    const phase = makeWavePhase([50, 50, 48], 0.5)
    const turns = [-1, 0.5, 1, 2].map((second) => Number((phase(second) / (2 * Math.PI)).toFixed(6)))
    expect(turns).to.deep.equal([-50, 25, 49.5, 97.5])
  })
})

describe('a table of times and grid frequencies', () => {
  let folder: string
  before(() => void (folder = mkdtempSync(join(tmpdir(), 'kairos-grid-'))))
  after(() => rmSync(folder, { recursive: true }))

  function read(text: string, choice = {}) {
    writeFileSync(join(folder, 'grid.csv'), text)
    return readGridTable(join(folder, 'grid.csv'), choice)
  }
  const table = (header: string, row: (second: number, hz: number) => string): string =>
    [header, ...[50, 49.5, 49.25, 50].map((hz, second) => row(second, hz))].filter(Boolean).join('\r\n')

  for (const [form, text] of Object.entries({
    'dates with an offset': table('dtm,f', (s, hz) => `2019-08-09 16:52:0${s} +0100,${hz}`),
    'semicolons and decimal commas': table('Zeit;Hz', (s, hz) =>
      `19.08.2019 15:52:0${s};${hz}`.replace(/(;\d+)\./, '$1,'),
    ),
    'seconds that count from zero': table('seconds,hz', (s, hz) => `${s},${hz}`),
    'other columns': table('time,volts,f,load', (s, hz) => `${1565365920 + s},230,${hz},0.5`),
    'no header': table('', (s, hz) => `2019-08-09T15:52:0${s}Z,${hz}`),
    'no header and no dates': table('', (s, hz) => `${s},${hz}`),
    NDJSON: table('', (s, hz) => JSON.stringify({ time: `2019-08-09T15:52:0${s}Z`, hz })),
  }))
    it(`is read with ${form}`, async () => {
      const curve = await read(text)
      expect(curve).to.deep.include({ nominalHz: 50, notes: [] })
      expect([0, 0.5, 2, 3].map((second) => hzAt(curve, second))).to.deep.equal([50, 49.75, 49.25, 50])
    })

  it('is cut to the ten minutes around its greatest deviation, and says so', async () => {
    const rows = Array.from({ length: 200 }, (_, at) => `${10 * at},${at === 100 ? 60.5 : at === 20 ? 59.7 : 60}`)
    const curve = await read(['time,hz', ...rows].join('\n'))
    expect(curve).to.include({ nominalHz: 60, startS: 880 })
    expect([curve.hz.length, hzAt(curve, 120)]).to.deep.equal([6001, 60.5])
    expect(curve.notes.join()).to.include('ten minutes from 880 s')
  })

  it('has its gaps filled, and says so', async () => {
    const curve = await read('time,hz\n0,50\n1,50\n2,50\n3,\n12,49\n')
    expect(hzAt(curve, 7)).to.equal(49.5)
    expect(curve.notes.join()).to.include('gaps of up to 10 s')
  })

  it('gives the column that is named', async () => {
    expect((await read('n,a,b\n0,50,49\n1,50,49\n', { column: 'b', timeColumn: 'n' })).hz[0]).to.equal(49)
  })

  for (const [what, text, cause] of [
    ['no times', 'hz\n50\n49\n', /no column holds the times.*--time-column/],
    ['nothing in it', '', /no numbers/],
    ['a picture', Buffer.from('\x89PNG\r\n\x1a\n\0\0\0\rIHDR', 'latin1'), /not text, but a picture/],
    ['no rows', 'time,hz\n', /no numbers/],
    ['one row', 'time,hz\n0,50\n', /less than a second/],
    ['deviations', 'time,mhz\n0,12\n1,-20\n', /no frequencies near 50 or 60 Hz in mhz/],
    ['two frequencies', 'time,a,b\n0,50,50\n1,50,50\n', /--column: a, b/],
    ['a frequency that no site tracks', 'time,hz\n0,50\n1,5\n2,50\n', /hz is 5 at 1 s.*within 10 %/],
    ['a word for a number', 'time,hz\n0,50\n1,fifty\n', /line 3.*fifty/],
    ['a row of totals', 'time,hz\n0,50\n1,50\nTotal,100\n', /line 4.*Total/],
    ['times that go back', 'time,hz\n0,50\n5,50\n3,50\n6,50\n', /line 3: time 5 s is followed by 3 s/],
  ] as const)
    it(`is refused with ${what}`, async () => {
      const { code, message, hint } = await read(text).catch((error) => error)
      expect(code).to.match(/^E_INPUT_/)
      expect(`${message} ${hint}`).to.include('grid.csv').and.match(cause)
      expect(hint).not.to.match(/--zone|--where|on_bad_sample|signal\./)
    })
})
