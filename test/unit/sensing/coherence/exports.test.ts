import { Readable } from 'node:stream'
import { expect } from 'chai'
import { analyze } from '../../../../node/sensing/coherence/index.ts'
import { forecastOf } from '../../../../node/extras/ops/forecast/document.ts'
import { readRecording } from '../../../../node/extras/ops/prediction/index.ts'

const HOUR_MS = 3_600_000
const START = Date.UTC(2026, 0, 30)
const counted = (length: number) => Array.from({ length }, (_, k) => k)
const iso = (k: number) => new Date(START + k * HOUR_MS).toISOString()
const [day, clock] = [(k: number) => iso(k).slice(0, 10), (k: number) => iso(k).slice(11, 19)]
const table = (header: string, row: (k: number) => string, length = 150) => [header, ...counted(length).map(row)]
const newestFirst = ([header, ...rows]: string[]) => [header!, ...rows.toReversed()]
const stdinOf = (lines: string[]) => Readable.from(lines.map((line) => Buffer.from(`${line}\n`)))

async function read(lines: string[], flags = {}) {
  const notes: string[] = []
  const io = { stdin: stdinOf(lines), signal: new AbortController().signal, note: (text) => notes.push(text) }
  return { ...(await readRecording('-', flags, io)), notes }
}

const refusal = (lines: string[], flags = {}) =>
  read(lines, flags).then(
    () => 'accepted',
    ({ message, hint }) => `${message}; ${hint}`,
  )

describe('an hourly export keeps its times', () => {
  const twoColumns = table('Date,Time,Level', (k) => `${day(k)},${clock(k)},${k}`)
  const exports: Record<string, [string[], object?]> = {
    'Home Assistant': [table('entity_id,state,last_changed', (k) => `sensor.tank,${k},${iso(k)}`)],
    InfluxDB: [
      [
        '#group,false,false,true,true,false,false,true',
        '#datatype,string,long,dateTime:RFC3339,dateTime:RFC3339,dateTime:RFC3339,double,string',
        '#default,_result,,,,,,',
        ...table(',result,table,_start,_stop,_time,_value,_field', (k) => `,,0,${iso(0)},${iso(999)},${iso(k)},${k},a`),
      ],
    ],
    ThingSpeak: [table('created_at,entry_id,field1', (k) => `${day(k + 1)} ${clock(k + 1)} CET,${k + 7},${k}`)],
    'date and time': [twoColumns],
    'date and time, by the date': [twoColumns, { timeColumn: 'Date' }],
    'date and time, by the time': [twoColumns, { timeColumn: 'Time' }],
    'date and time, by both': [twoColumns, { timeColumn: 'Date,Time' }],
    'date and time, newest first': [newestFirst(twoColumns)],
    Campbell: [
      [
        'TOA5,CR1000,1234,x.CR1',
        'TIMESTAMP,RECORD,T',
        ...table('TS,RN,Deg C\n,,Avg', (k) => `${day(k)} ${clock(k)},7,${k}`),
      ],
    ],
    German: [table('Datum;Uhrzeit;Wert', (k) => `${day(k).split('-').reverse().join('.')};${clock(k)};${k},0`)],
    'a zone in the header': [table('"No.","Date Time, GMT-05:00",T', (k) => `${k},${day(k - 5)} ${clock(k - 5)},${k}`)],
    'a zone that is given': [table('when,v', (k) => `${day(k + 9)} ${clock(k + 9)},${k}`), { zone: 'Asia/Tokyo' }],
    'a column for each part': [table('Year,Month,Day,Hour,v', (k) => `${iso(k).split(/\D/, 4).join()},${k}`)],
    'digits and hours': [table('date,hour,v', (k) => `${day(k).replaceAll('-', '')},${k % 24},${k}`)],
    'digits under any name': [table('STN,when,HH,v', (k) => `,${day(k).replaceAll('-', '')},${k % 24},${k}`)],
    'digits down to the hour': [table('MESS_DATUM;v', (k) => `${iso(k).split(/\D/, 4).join('')};${k}`)],
    PVGIS: [table('time(UTC),v', (k) => `${day(k).replaceAll('-', '')}:${clock(k).slice(0, 2)}00,${k}`)],
    'a buoy': [
      table('#YY MM DD hh mm v\n#yr mo dy hr mn degC', (k) => `${iso(k).split(/\D/, 5).join(' ')} ${k}`),
      { column: 'v' },
    ],
    'times without colons': [table('Date,Time,v', (k) => `${day(k)},${clock(k).slice(0, 2)}00,${k}`)],
    'times with dots': [table('Date,Time,v', (k) => `${day(k)},${clock(k).replaceAll(':', '.')},${k}`)],
    'the word at': [table('when,v', (k) => `${day(k)} at ${clock(k)},${k}`)],
    'names of days and months': [table('at;v', (k) => `${new Date(iso(k)).toUTCString()};${k}`)],
    'Unix times': [table('last_updated_ts,v', (k) => `${Date.parse(iso(k)) / 1000},${k}`)],
    'Unix times without a header': [counted(150).map((k) => `${Date.parse(iso(k))},${k}`)],
    'no header': [counted(150).map((k) => `${day(k)} ${clock(k)} ${k}`)],
    NDJSON: [counted(150).map((k) => JSON.stringify({ v: k, created_at: iso(k) }))],
  }
  for (const [name, [lines, flags]] of Object.entries(exports))
    it(name, async () => {
      const { values, stepMs, momentOf } = await read(lines, flags)
      expect([stepMs, momentOf(0), values]).to.deep.equal([HOUR_MS, '2026-01-30T00:00:00Z', counted(150)])
    })

  it('takes the unit of elapsed times from the header', async () => {
    for (const [header, step] of [
      ['time (ms)', HOUR_MS],
      ['t_min', 60],
    ] as const)
      expect((await read(table(`${header},v`, (k) => `${k * step},${k}`))).stepMs).to.equal(HOUR_MS)
  })

  it('has gaps where a sensor was unavailable', async () => {
    const lines = table('entity_id,state,last_changed', (k) => `sensor.tank,${k < 2 ? 'unavailable' : k},${iso(k)}`, 4)
    expect((await read(lines)).values).to.deep.equal([NaN, NaN, 2, 3])
  })

  it('is analysed alike in either order', async () => {
    const options = { file: '-', column: 'v', timeColumn: 'Time', block: 6, periodS: 21_600, window: 20 }
    const lines = table('Date,Time,v', (k) => `${day(k)},${clock(k)},${Math.cos((k * Math.PI) / 3)}`)
    const [forward, backward] = await Promise.all(
      [lines, newestFirst(lines)].map((one) =>
        analyze(options, { stdin: stdinOf(one), signal: new AbortController().signal }),
      ),
    )
    expect(forward!.magnitudeSquared).to.be.closeTo(1, 1e-6)
    expect(backward!.series).to.deep.equal(forward!.series)
  })
})

describe('a monthly series', () => {
  const [year, month] = [(k: number) => 2015 + Math.floor(k / 12), (k: number) => `${(k % 12) + 1}`.padStart(2, '0')]
  const name = (k: number) => new Date(Date.UTC(2015, k)).toUTCString().slice(8, 11)
  const forms = [
    (k) => `${year(k)}-${month(k)}`,
    (k) => `${year(k)}${month(k)}`,
    (k) => `${month(k)}/${year(k)}`,
    (k) => `${month(k)}/01/${year(k)}`,
    (k) => `01/${month(k)}/${year(k)}`,
    (k) => `${name(k)} ${year(k)}`,
    (k) => `${name(k)}-${year(k) - 2000}`,
  ]
  for (const form of forms)
    it(`may be written as ${form(1)}`, async () => {
      const { values, endMs, momentOf } = await read(table('Month,Sales', (k) => `${form(k)},${k}`, 96))
      expect([values, momentOf(13), endMs]).to.deep.equal([counted(96), '2016-02-01T00:00:00Z', Date.UTC(2023, 0)])
    })

  it('is forecast by months, with a year as its season', async () => {
    const recording = await read(table('Year,Month,Sales', (k) => `${year(k)},${name(k)},${k % 12}`, 96))
    const { point } = forecastOf({ ...recording, name: 'Sales', kind: 'other' }, 92 * 24 * HOUR_MS)
    expect(point.map((value) => Math.abs(Math.round(value)))).to.deep.equal([0, 1, 2])
  })
})

describe('the hour that occurs twice', () => {
  const berlin = new Intl.DateTimeFormat('sv', { timeZone: 'Europe/Berlin', dateStyle: 'short', timeStyle: 'medium' })
  const local = (minutes: (k: number) => number) =>
    table('time,v', (k) => `${berlin.format(Date.UTC(2025, 9, 25, 20, minutes(k)))},${k}`, 40)

  it('keeps both hours, in either order and with or without a zone', async () => {
    for (const lines of [60, 15].map((step) => local((k) => step * k)).flatMap((one) => [one, newestFirst(one)])) {
      const [exact, inferred] = [await read(lines, { zone: 'Europe/Berlin' }), await read(lines)]
      expect([exact.values, exact.momentOf(0), exact.notes]).to.deep.equal([counted(40), '2025-10-25T20:00:00Z', []])
      expect(inferred.values).to.deep.equal(counted(40))
      expect(inferred.notes.join()).to.contain('--zone')
    }
  })

  it('is found between uneven rows', async () => {
    const uneven = local((k) => 15 * k + (k % 3) * 2)
    expect((await read(uneven, { step: 900 })).values).to.deep.equal(counted(40))
  })
})

describe('an ambiguous export is refused with the line, the value and the fix', () => {
  it('with several series, until one is chosen', async () => {
    const lines = table('entity_id,state,last_changed', (k) => `sensor.${'ab'[k % 2]},${k},${iso(k >> 1)}`, 6)
    expect(await refusal(lines)).to.match(/^line 3: .*"sensor.b".*--where "entity_id=sensor.a"/)
    expect((await read(lines, { where: ['entity_id=sensor.b'] })).values).to.deep.equal([1, 3, 5])
  })

  it('with two columns of dates', async () => {
    const lines = table('ordered,shipped,v', (k) => `${iso(k)},${iso(2 * k)},1`)
    expect(await refusal(lines)).to.match(/^line 2: several columns hold dates: "ordered" \("2026.*--time-column/)
  })

  it('with dates that cannot be read, or are not whole', async () => {
    expect(await refusal(table('w,v', (k) => `2026-W${k + 10},1`, 20))).to.match(/^line 2: .*"2026-W10"; write times/)
    expect(
      await refusal(
        table('Month,v', (k) => `${k + 1},1`, 12),
        { column: 'v' },
      ),
    ).to.contain('--step')
  })

  it('with rows that are out of order', async () => {
    const lines = table('at,v', (k) => `${iso(k === 9 ? 2 : k)},1`)
    expect(await refusal(lines)).to.match(/^line 11: the time goes back by 21600 s to "2026-01-30T02.*sort the rows/)
  })
})
