import { expect } from 'chai'
import { DatedReader } from '../../../../../node/sensing/coherence/index.ts'
import { mulberry32 } from '../../../../../node/sensing/inputs/ingest/index.ts'
import { inFull } from '../../../../helpers/in-full.ts'

async function read(file: string | Buffer, options = {}) {
  const rows: [string, number][] = []
  const reader = new DatedReader(options, (time, value) => void rows.push([new Date(1000 * time).toISOString(), value]))
  async function* chunks() {
    yield Buffer.from(file)
  }
  for await (const _ of reader.read(chunks()));
  return rows
}
const refusal = (file: string, options = {}) =>
  read(file, options).then(
    () => 'read',
    ({ message, hint }) => `${message}; ${hint}`,
  )

describe('the file of an import', () => {
  const rows = [
    ['2026-01-13T11:00:00.000Z', 20.5],
    ['2026-01-13T11:10:00.000Z', -3.25],
  ]

  it('is read as loggers and spreadsheets save it', async () => {
    const german = '\ufeffLogger 7\r\n\r\nZeit;Wert\r\n13.01.2026 12:00;20,5\r\n13.01.2026 12:10;-3,25\r\n'
    expect(await read(german, { zone: 'Europe/Berlin' })).to.deep.equal(rows)
    expect(await read(Buffer.from(german, 'utf16le'), { zone: '+01:00' })).to.deep.equal(rows)
    expect(await read('"Date Time, GMT-05:00",T\n01/13/26 06:00 AM,20.5\n01/13/26 06:10 AM,-3.25')).to.deep.equal(rows)
    expect(await read('{"t":1768302000000,"v":20.5}\n{"t":1768302600000,"v":-3.25}\n')).to.deep.equal(rows)
  })

  it('keeps the times of rows that are out of order or share a time', async () => {
    const file = 'time,v\n2026-01-13 11:00,1\n2026-01-13 11:00,2\n2026-01-13 13:00,3\n2026-01-13 12:00,4\n'
    const hours = (await read(file)).map(([time, value]) => `${time.slice(11, 19)} ${value}`)
    expect(hours).to.deep.equal(['11:00:00 1', '11:00:00 2', '13:00:00 3', '12:00:00 4'])
  })

  it('places a spreadsheet’s day numbers and bare dates in the zone that was given', async () => {
    const days = `time,v\n${Array.from({ length: 8 }, (_, k) => `${(46_035.5 + k / 144).toFixed(8)},1\n`).join('')}`
    expect((await read(days))[0]![0]).to.equal('2026-01-13T12:00:00.000Z')
    expect((await read(days, { zone: 'Europe/Berlin' }))[0]![0]).to.equal('2026-01-13T11:00:00.000Z')
    const midnight = await read('time,v\n2026-07-13 23:30,1\n2026-07-14,2\n', { zone: 'Europe/Berlin' })
    expect(midnight.map(([time]) => time)).to.deep.equal(['2026-07-13T21:30:00.000Z', '2026-07-13T22:00:00.000Z'])
  })

  it('is refused if a spreadsheet has rounded its Unix times', async () => {
    expect(await refusal('time,v\n1768302000000,1\n1.7683E+12,2\n')).to.match(
      /^line 3: .*rounded the time to 1.7683E\+12/,
    )
    expect(await read('time,v\n1.768302e+12,20.5\n1.7683026E+12,-3.25\n')).to.deep.equal(rows)
  })

  describe('in the night when the clocks go back', () => {
    const berlin = { zone: 'Europe/Berlin' }
    /** Rows from 23:00 UTC on, whose values are their minutes since then. */
    const night = (stepMin: number, hours: number, fromMin = 0) =>
      Array.from({ length: (60 * hours) / stepMin }, (_, k) => {
        const minutes = fromMin + k * stepMin
        const wall = new Date(Date.UTC(2025, 9, 25, 23, minutes + (minutes < 120 ? 120 : 60)))
        return `${wall.toISOString().slice(0, 16)},${minutes}`
      })
    const fileOf = (lines: string[]) => `time,v\n${lines.join('\n')}\n`
    async function outcome(lines: string[]): Promise<string> {
      const found = await read(fileOf(lines), berlin).catch(
        ({ message }) => expect(message).to.contain('twice') && undefined,
      )
      if (found === undefined) return 'refused'
      const isRight = found.every(([time, minutes]) => Date.parse(time) === Date.UTC(2025, 9, 25, 23, minutes))
      return isRight && found.length === lines.length ? 'right' : 'wrong'
    }

    inFull.it('is right with the oldest or the newest row first, and where two downloads overlap', async () => {
      for (const step of [1, 10, 30, 60]) {
        const lines = night(step, 48, -24 * 60)
        for (const order of [lines, lines.toReversed(), [...lines, ...lines]])
          expect(await outcome(order)).to.equal('right')
      }
    })

    inFull.it('is right or refused in any other order, and if it holds only one of the two hours', async () => {
      const random = mulberry32(1)
      for (const lines of [night(30, 4), night(10, 5)]) {
        const shuffles = Array.from({ length: 40 }, () =>
          lines
            .map((line) => [random(), line])
            .sort(([a], [b]) => a - b)
            .map(([, line]) => line),
        )
        for (const order of [
          ...shuffles,
          lines.toSorted(),
          [...lines, ...lines],
          lines.flatMap((line) => [line, line]),
        ])
          expect(await outcome(order), order.join(' ')).to.not.equal('wrong')
      }
      expect(await outcome(night(10, 3, 120))).to.equal('refused')
      expect(await read(fileOf(night(10, 3, 120)), { ...berlin, onBadSample: 'invalid' })).to.have.length(12)
    })
  })

  it('is refused if some rows come from an unset clock, but not if it reaches back that far', async () => {
    for (const year of [1970, 2000]) {
      const file = `time,v\n2026-01-13 11:00:00,1\n${year}-01-01 00:00:03,2\n2026-01-13 12:00:00,3\n`
      expect(await refusal(file)).to.contain('has not been set')
      expect(await read(file, { onBadSample: 'invalid' })).to.have.length(2)
      expect(await read(`time,v\n${year}-01-01 00:00:03,1\n${year}-03-01 00:00:03,2\n`)).to.have.length(2)
    }
  })

  it('has its columns listed if the wanted one is missing', async () => {
    const german = 'Zeit;Wert\n13.01.2026 12:00;20,5\n13.01.2026 12:10;-3,25\n'
    expect(await refusal(german, { column: 'value' })).to.match(/the columns are: Zeit, Wert$/)
  })

  it('is refused with the cause if a reading would get a wrong time or belong to another sensor', async () => {
    expect(await refusal('v\n1\n2\n')).to.match(/no column holds the dates/)
    expect(await refusal('time,v\n0,1\n1,2\n')).to.match(/^line 2: the time has no date/)
    expect(await refusal('time,v\n11:00:00,1\n11:00:01,2\n')).to.match(/^line 2: the time has no date/)
    expect(await refusal('time,v\n01/02/2026 11:00,1\n01/02/2026 12:00,2\n')).to.match(
      /^line 2: .*1 February or 2 January.*--dates dmy/,
    )
    expect((await read('time,v\n01/02/2026 11:00,1\n', { dates: 'mdy' }))[0]![0]).to.match(/^2026-01-02/)
    expect(await refusal('time,a,b\n2026-01-13 11:00,1,2\n')).to.match(/2 columns of numbers; name one with --column/)
    const sites = 'time,site,value\n2026-01-13 11:00,east,1\n2026-01-13 11:00,west,2\n'
    expect(await refusal(sites)).to.match(/^line 3: .*several series.*--where "site=east"$/)
    expect(await read(sites, { where: ['site=west'] })).to.deep.equal([[rows[0]![0], 2]])
    const autumn = ['01:30', '02:00', '02:30', '02:00', '02:30'].map((time) => `2025-10-26 ${time},1\n`).join('')
    expect(await refusal(`time,v\n${autumn}`)).to.match(/clocks seem to change.*--zone/)
    expect((await read(`time,v\n${autumn}`, { zone: 'Europe/Berlin' })).at(-1)![0]).to.equal('2025-10-26T01:30:00.000Z')
  })
})
