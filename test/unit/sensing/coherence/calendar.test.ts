import { Readable } from 'node:stream'
import { expect } from 'chai'
import { analyze } from '../../../../node/sensing/coherence/index.ts'
import { lineBytes, TableReader } from '../../../../node/sensing/inputs/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { makeNoise } from '../../../helpers/sensing/replayed-grid.ts'

const [HOUR, DAY, YEAR] = [3600, 86_400, 31_557_600]
const START = Date.UTC(2021, 0, 4) / 1000
const iso = (time: number) => new Date(time * 1000).toISOString()
const parts = (time: number) => iso(time).split(/\D/, 6).map(Number)
const wave = (time: number, period: number) => (5 * Math.sin((2 * Math.PI * time) / period)).toFixed(3)
const every = (step: number, length: number) => Array.from({ length }, (_, k) => START + k * step)
const months = (length: number, step = 1) => Array.from({ length }, (_, k) => Date.UTC(1990, k * step) / 1000)
const table = (header: string, times: number[], row: (time: number, k: number) => unknown[]) =>
  Buffer.from([header, ...times.map(row)].join('\n'))
const sine = (times: number[], period: number) => table('time,v', times, (t) => [iso(t), wave(t, period)])
const run = (input: Buffer, options = {}) =>
  analyze({ file: '-', ...options }, { signal: new AbortController().signal, stdin: Readable.from([input]) })

async function readTimes(input: Buffer, time?: string) {
  const times: number[] = []
  const reader = new TableReader(
    { values: time === undefined ? undefined : ['v'], time, findsTime: true, keepsTimes: true, ahead: Infinity },
    { row: (at) => void times.push(at), bad: () => undefined, warn: () => undefined },
  )
  for await (const lines of lineBytes()(Readable.from([input]))) reader.take(lines)
  reader.end()
  return { times, name: reader.timeColumn }
}

describe('a time that is spread over columns', () => {
  const hhmm = (t: number) => iso(t).slice(11, 16).replace(':', '')
  const day = (t: number) => Math.floor((t - START) / DAY)
  const forms: Record<string, [number[], (time: number, k: number) => unknown[]]> = {
    'year,month,day,hour': [every(HOUR, 60), (t) => parts(t).slice(0, 4)],
    'Stunde,Tag,Monat,Jahr': [every(HOUR, 60), (t) => parts(t).slice(0, 4).reverse()],
    'yr,mon,dy,hr,min,sec': [every(20, 200), parts],
    'YY,MM,DD,hh,mm': [every(600, 60), (t) => parts(t).slice(0, 5).with(0, 21)],
    'Y,M,D': [
      every(DAY, 60),
      (t) =>
        parts(t)
          .slice(0, 3)
          .map((part) => part.toFixed(1)),
    ],
    'year,month,day,min': [every(DAY, 60), (t, k) => [...parts(t).slice(0, 3), k % 9]],
    'YEAR,DOY,Hour (UTC)': [every(1800, 60), (t) => [2021, 4 + day(t), (t % DAY) / HOUR]],
    'year,month,day,hhmm': [every(1800, 60), (t) => [...parts(t).slice(0, 3), Number(hhmm(t))]],
    'date,hour,minute': [every(600, 60), (t) => [iso(t).slice(0, 10), ...parts(t).slice(3, 5)]],
    'date,hours': [every(DAY, 60), (t, k) => [iso(t).slice(0, 10), k % 9]],
    'year,month,days': [months(60), (t) => [...parts(t).slice(0, 2), 30]],
    'date,time': [every(600, 60), (t) => [iso(t).slice(0, 10), hhmm(t)]],
    'year,week': [every(7 * DAY, 60), (_, k) => [2021 + Math.floor(k / 52), (k % 52) + 1]],
    'year,quarter': [months(60, 3), (t, k) => [parts(t)[0], `Q${(k % 4) + 1}`]],
  }
  for (const [header, [times, row]] of Object.entries(forms))
    it(`is read from ${header}, and again by the names that were found`, async () => {
      const input = table(`${header},v`, times, (t, k) => [...row(t, k), k])
      const found = await readTimes(input)
      expect(found.times).to.eql(times)
      expect(await readTimes(input, found.name)).to.eql(found)
    })

  it('is read in the usual order from named columns whose names say nothing', async () => {
    const input = table('a,b,c,v', every(DAY, 40), (t, k) => [...parts(t).slice(0, 3), k])
    expect((await readTimes(input, 'a,b,c')).times).to.eql(every(DAY, 40))
  })
})

describe('coherence analyze accepts what it has chosen', () => {
  it('takes neither a counter of hours nor a column with a malformed cell', async () => {
    const noise = makeNoise(1)
    const input = table('year,month,day,hour,rain,v', every(HOUR, 240), (t, k) => [
      ...parts(t).slice(0, 4),
      k === 100 ? 'T' : wave(t, DAY),
      Number(wave(t, DAY)) + noise(k),
    ])
    const { chosen, ...result } = await run(input)
    expect(chosen).to.include({ column: 'v', timeColumn: 'year,month,day,hour' })
    expect(await run(input, chosen)).to.deep.include({ t: result.t })
    expect((await run(input, { rateHz: 1 / HOUR })).chosen).to.include({ column: 'v' })
  })

  const spacings: Record<string, [number[], number]> = {
    months: [months(12 * 60), YEAR],
    quarters: [months(4 * 60, 3), YEAR],
    'hours with single gaps': [every(HOUR, 24 * 60).filter((_, k) => k % 11 > 0), DAY],
    'times that crowd together': [every(HOUR, 24 * 60).flatMap((t, k) => (k % 300 < 40 ? [t, t + 700] : [t])), DAY],
  }
  for (const [name, [times, period]] of Object.entries(spacings))
    it(`locks to a perfect rhythm in ${name}`, async () => {
      const { chosen, collapsed } = await run(sine(times, period))
      expect(chosen!.periodS! / period).to.be.closeTo(1, 0.002)
      expect(collapsed).to.equal(true)
    })

  it('finds a rhythm that the recording holds four times, whatever its shape', async () => {
    const noise = makeNoise(1)
    const year = (t: number) => Number(wave(t, YEAR)) + Number(wave(t, YEAR / 2)) / 3 + noise(t)
    for (const length of [1461, 7305]) {
      const { chosen } = await run(table('date,v', every(DAY, length), (t) => [iso(t), year(t)]))
      expect(chosen!.periodS! / YEAR).to.be.closeTo(1, 0.01)
    }
    const { chosen } = await run(table('date,v', every(DAY, 28), (t, k) => [iso(t), Number(k % 7 < 5)]))
    expect(chosen!.periodS! / DAY).to.be.closeTo(7, 0.2)
  })

  inFull.it('looks further if the beginning of a long table shows no rhythm', async () => {
    const lines = `${sine(every(HOUR, 5 * 8766), YEAR)}`.split('\n').map((line) => `${line},${'x'.repeat(40)}\n`)
    const stdin = Readable.from(
      Array.from({ length: 44 }, (_, k) => Buffer.from(lines.slice(1000 * k, 1000 * k + 1000).join(''))),
    )
    const { chosen } = await analyze({ file: '-' }, { signal: new AbortController().signal, stdin })
    expect(chosen!.periodS! / YEAR).to.be.closeTo(1, 0.01)
  })

  it('finds no rhythm in a drift', async () => {
    const noise = makeNoise(2)
    let level = 0
    const drift = table('date,v', every(DAY, 1000), (t) => [iso(t), (level += noise(t))])
    expect(await run(drift).catch(({ message }) => message)).to.include('no rhythm stands out')
  })

  it('says how many blocks a lock needs if the recording is too short to tell', async () => {
    const days = (count: number, options = {}) => run(sine(every(HOUR, 24 * count), DAY), options)
    const { blocksNeeded } = await days(14)
    expect(blocksNeeded).to.be.within(35, 36)
    expect(await days(blocksNeeded!))
      .to.include({ collapsed: true })
      .and.not.have.property('blocksNeeded')
    expect(await days(14, { window: 30 })).to.include({ blocksNeeded: 30 })
    expect(await days(60, { periodS: 1.1 * DAY }))
      .to.include({ collapsed: false })
      .and.not.have.property('blocksNeeded')
  })

  it('names a short header as the cause, also if bad lines are skipped', async () => {
    for (const time of [iso, (t: number) => t - START])
      for (const options of [{}, { column: 'v' }, { onBadSample: 'invalid' }]) {
        const input = table('time,v', every(HOUR, 240), (t) => [time(t), wave(t, DAY), 3])
        const error = await run(input, options).catch((thrown) => thrown)
        expect(error.message).to.match(/^line 2: 3 fields, but 2 columns in the header/)
        expect(error.hint).to.include('the header is too short')
      }
  })
})
