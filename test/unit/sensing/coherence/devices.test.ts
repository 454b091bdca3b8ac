import { expect } from 'chai'
import { kairosHere } from '../../../helpers/here.ts'
import { inFull } from '../../../helpers/in-full.ts'

const VALUES = Array.from({ length: 320 }, (_, k) => (20 + Math.sin((k * Math.PI) / 4)).toFixed(3))
const RHYTHM = '--block 8 --period 8 --tau 80'

async function run(lines: string[], flags: string) {
  const args = ['coherence', 'analyze', '-', '--json', ...flags.split(' ')]
  const { stdout, stderr } = await kairosHere(args, { input: `${lines.join('\n')}\n` })
  return JSON.parse(stdout || stderr)
}

describe('recordings as devices write them', () => {
  const rows = VALUES.map((value, k) => `${k},${value},`)
  const NUMBERED = `--column 2 --rate 1 ${RHYTHM}`
  const TIMED = `--column value --time-column time ${RHYTHM}`
  const HEADER = 'time,value,event'
  let plain
  before(async () => (plain = await run(rows, NUMBERED)))

  async function same(lines: string[], flags: string) {
    const result = await run(lines, flags)
    expect(result.samples, JSON.stringify(result.error)).to.equal(320)
    for (const part of [0, 1]) expect(result.t[part]).to.be.closeTo(plain.t[part], 1e-6)
    return result.warnings.join('\n')
  }

  for (const mark of ['#', '% ', '//'])
    it(`may have comments with ${mark} above rows without a header`, async () => {
      const comments = ['Raw data of the logger', 'Inputs = 2', 'Rate = 1, gain = 24, id = 7'].map(
        (text) => mark + text,
      )
      for (const above of [comments, comments.slice(0, 1), [...comments, `${mark}time,value,event`]])
        await same([...above, ...rows.slice(0, 2), `${mark}2, 3`, ...rows.slice(2)], NUMBERED)
    })

  for (const mark of ['; ', ';', '! '])
    it(`may have a preamble with ${mark} above columns that spaces divide`, async () => {
      await same([`${mark}device 12`, `${mark}rate 10`, ...VALUES.map((value, k) => `${k} ${value}`)], NUMBERED)
    })

  inFull.it('may have an empty first field before a semicolon', async () => {
    await same(['; room temperature', ...VALUES.map((value, k) => `${k}; ${value}`)], NUMBERED)
    await same([';value', ...VALUES.map((value) => `;${value}`)], `--column value --rate 1 ${RHYTHM}`)
  })

  for (const marker of ['99,,/muse/elements/blink', '*** paused ***', '--- lap 2 ---', '[start]', 'MARK'])
    it(`may have the marker ${marker}, which takes no time`, async () => {
      const lines = [HEADER, ...rows.slice(0, 100), marker, ...rows.slice(100)]
      await same(lines, NUMBERED)
      await same(lines, TIMED)
    })

  it('may have the number of the column as a value in their first row', async () => {
    await same(
      rows.map((row) => `${row}2`),
      NUMBERED,
    )
  })

  it('may begin with a marker', async () => {
    expect(await same([HEADER, '0,,connected', ...rows], TIMED)).to.include('mark an event')
  })

  it('may have one time for several samples', async () => {
    const lines = VALUES.map((value, k) => `${k - (k % 4)},${value},`)
    expect(await same([HEADER, ...lines], TIMED)).to.include('spread evenly up to the next time: 240')
  })

  it('may have a row twice', async () => {
    expect(await same([HEADER, ...rows.toSpliced(50, 0, rows[50])], TIMED)).to.include('left out: 1')
  })

  inFull.it('are refused where the clock stands still', async () => {
    const { error } = await run([HEADER, ...Array.from({ length: 5000 }, (_, k) => `7,${k},`)], TIMED)
    expect(error.message).to.include('the time stands still at 7 s')
  })

  it('get a warning for a single -999 among small values, raw or phases', async () => {
    for (const flags of [NUMBERED, '--phase-column 2 --rate 1 --period 8 --tau 80'])
      expect((await run(rows.with(77, '77,-999,'), flags)).warnings.join()).to.match(/-999 is far .* --missing/)
  })

  it('get that warning for the other usual stand-ins', async () => {
    for (const value of ['-999.25', '1e30', '-2147483648'])
      expect((await run(rows.with(77, `77,${value},`), NUMBERED)).warnings.join(), value).to.include('is far from')
  })

  it('are refused with hints that name flags', async () => {
    expect((await run(rows.with(77, '77,x1,'), NUMBERED)).error.hint).to.include('--on-bad-sample invalid')
    expect((await run(rows, '--column 2 --rate 1 --block 4 --period 8 --tau 80')).error.hint).to.match(
      /--block .*--omega/,
    )
    expect((await run(rows, `--column 2 --rate 0 ${RHYTHM}`)).error.hint).not.to.include('rate_hz')
  })
})
