import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { expect } from 'chai'
import { analyze } from '../../../../node/sensing/coherence/analyze/analyze.ts'
import { readColumn } from '../../../../node/sensing/coherence/analyze/column.ts'
import { analyzeMatrix } from '../../../../node/sensing/coherence/analyze/matrix.ts'
import { inFull } from '../../../helpers/in-full.ts'

const deps = { signal: new AbortController().signal }
const breath = (lag) => (time) => Math.cos((Math.PI * time) / 2 - lag)
const CHANNELS = [
  ['Resp chest', 20, breath(0)],
  ['Flow, nasal', 8, breath(0.5)],
]
const SECONDS = Array.from({ length: 120 }, (_, at) => at)

/** Data records of one second, which begin at the given times. */
function edfOf({ onsets = SECONDS, form = 'EDF+C', declared = onsets.length, bytes = 2 } = {}) {
  const all = [...CHANNELS, ['EDF Annotations', 12]]
  const field = (width) => (text) => String(text).padEnd(width)
  const column = (width, of) => all.map(of).map(field(width)).join('')
  const head = [
    field(8)(bytes === 3 ? '\u00FFBIOSEMI' : 0),
    field(160)('X'),
    '01.01.2600.00.00',
    field(8)(1024),
    field(44)(form),
  ]
  head.push(
    field(8)(declared),
    field(8)(1),
    field(4)(3),
    column(16, ([label]) => label),
    column(88, () => ''),
  )
  head.push(...[-2, 2, -20_000, 20_000].map((limit) => column(8, () => limit)))
  head.push(
    column(80, () => ''),
    column(8, ([, samples]) => samples),
    column(32, () => ''),
  )
  const records = onsets.flatMap((onset) =>
    all.map(([, samples, wave]) => {
      const part = Buffer.alloc(samples * bytes)
      if (wave === undefined) part.write(`+${onset}\u0014\u0014`)
      else
        for (let k = 0; k < samples; k++) part.writeIntLE(Math.round(1e4 * wave(onset + k / samples)), k * bytes, bytes)
      return part
    }),
  )
  return Buffer.concat([Buffer.from(head.join(''), 'latin1'), ...records])
}

describe('an EDF recording', () => {
  let folder
  before(async () => (folder = await mkdtemp(join(tmpdir(), 'k-'))))
  after(() => rm(folder, { recursive: true }))
  const saved = async (bytes) => {
    await writeFile(join(folder, 'night.rec'), bytes)
    return join(folder, 'night.rec')
  }
  const one = async (bytes, column = 'resp CHEST') =>
    analyze({ file: await saved(bytes), column, periodS: 4, window: 20 }, deps)
  const refusal = (promise) => promise.then(expect.fail, ({ message, hint }) => `${message}; ${hint}`)

  it('gives one column to a forecast, but not from a pipe', async () => {
    const file = await saved(edfOf())
    const piped = (text) => ({ ...deps, stdin: Readable.from([Buffer.from(text)]) })
    expect((await readColumn({ file, column: 'Resp chest' }, deps)).values).to.have.length(2400)
    expect(await refusal(readColumn({ file }, deps))).to.contain('has 2 signals; name one with --column: Resp chest')
    expect(await refusal(readColumn({ file: '-' }, piped(edfOf())))).to.contain('cannot be read from a pipe')
    expect(await refusal(readColumn({ file: '-' }, piped(`heat\n${'1\n'.repeat(200)}warm\n`)))).to.contain(
      '--on-bad-sample invalid',
    )
  })

  for (const [form, bytes] of [
    ['EDF+C', 2],
    ['BDF+C', 3],
  ])
    inFull.it(`gives the lag between channels of different rates (${form})`, async () => {
      const result = await analyzeMatrix({ file: await saved(edfOf({ form, bytes })), matrix: true, periodS: 4 }, deps)
      const [{ t, magnitudeSquared }] = result.pairs
      expect(Math.atan2(t[1], t[0])).to.be.closeTo(-0.5, 0.002)
      expect(magnitudeSquared).to.be.above(0.999)
      expect(result.input).to.equal(`${form}, 120 data records of 1 s, 20 Hz`)
    })

  it('keeps the phase across a gap', async () => {
    const onsets = SECONDS.filter((onset) => onset < 8 || onset >= 11)
    const result = await one(edfOf({ onsets, form: 'EDF+D' }))
    expect(result.t[0]).to.be.closeTo(1, 0.001)
    expect(result.samples).to.equal(2400)
  })

  it('is read as far as it goes if it is cut off or was never closed', async () => {
    const cut = await one(edfOf().subarray(0, -1), '2')
    expect(cut.warnings[0]).to.contain('119 of 120')
    expect((await one(edfOf({ declared: -1 }))).samples).to.equal(2400)
  })

  it('is refused with the cause if it is damaged or lacks the channel', async () => {
    expect(await refusal(one(edfOf(), 'ECG'))).to.contain('1 Resp chest, 2 Flow, nasal')
    expect(await refusal(one(edfOf().subarray(0, 600)))).to.contain('ends within its header')
    expect(await refusal(one(edfOf({ onsets: [0, 1, 2, 3, 2], form: 'EDF+D' })))).to.contain('overlaps')
    expect(await refusal(one(edfOf({ onsets: [0, 1, 2, 3, 1e12], form: 'EDF+D' })))).to.contain('gaps are longer')
  })
})
