import { Readable } from 'node:stream'
import { expect } from 'chai'
import { loadCoherence } from '../../../../wasm/index.ts'
import { analyzeMatrix, MAX_COLUMNS, type MatrixOptions } from '../../../../node/sensing/coherence/analyze/matrix.ts'
import { registerCoherenceAnalyze } from '../../../../node/sensing/coherence/analyze/cli.ts'
import { falseAlarm } from '../../../../node/sensing/phase/statistics.ts'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/index.ts'
import { createProgram } from '../../../../node/base/cli/program.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { memoryIo } from '../../../helpers/memory-io.ts'
import { bytesOf } from './feeds.ts'

const WEATHER = 'bootstrap/recording/seattle-weather-hourly-normals.csv'
const DAILY = { block: 24, rateHz: 1 / 3600, periodS: 86_400 }

function analyzed(text: string, options: Partial<MatrixOptions> = {}) {
  const deps = { signal: new AbortController().signal, stdin: bytesOf(text, 4096) }
  return analyzeMatrix({ file: '-', ...options }, deps)
}

function csv(names: readonly string[], rows: readonly (readonly unknown[])[]): string {
  return `${[names, ...rows].map((row) => row.join(',')).join('\n')}\n`
}

/** Phases that are noise, of columns c0, c1, … */
function noise(columns: number, rows: number, seed = 1) {
  const random = mulberry32(seed)
  const names = Array.from({ length: columns }, (_, c) => `c${c}`)
  return { names, rows: Array.from({ length: rows }, () => names.map(() => 2 * Math.PI * random())) }
}

async function refusal(text: string, options: Partial<MatrixOptions>): Promise<{ code: string; message: string }> {
  return analyzed(text, options).then(
    () => ({ code: 'none', message: '' }),
    (error: { code: string; message: string }) => error,
  )
}

describe('coherence analyze: many columns', () => {
  it('sums piece by piece to what the kernel gives of the whole', async () => {
    const { names, rows } = noise(5, 700)
    const gappy = rows.map((row, k) => row.map((phase, c) => (k % 9 === c ? '' : phase + (c < 2 ? 0 : k))))
    const { matrix, blocks, warnings } = await analyzed(csv(names, gappy), {
      phaseColumns: names,
      onBadSample: 'invalid',
    })
    const kernels = await loadCoherence()
    const [phases, values] = [kernels.f64(5 * 700), kernels.f64(25)]
    phases.values.set(names.flatMap((_, c) => gappy.map((row) => (row[c] === '' ? NaN : Number(row[c])))))
    kernels.phaseLockingMatrix(phases, 5, 700, values)
    for (const [at, value] of matrix.flat().entries()) expect(value).to.be.closeTo(values.values[at]! ** 2, 1e-12)
    expect(blocks).to.equal(700)
    expect(warnings).to.deep.equal(['390 readings are missing'])
  })

  inFull.it(
    'puts the pair that keeps step first, says who is ahead, and corrects for the number of pairs',
    async () => {
      const { names, rows } = noise(4, 300)
      const locked = rows.map(([a = 0, b, c, d = 0]) => [a, b, c, a + 0.7 + d / 10])
      const { pairs, nEff } = await analyzed(csv(names, locked), { matrix: true, bandwidth: 0.1 })
      expect(pairs).to.have.length(6)
      expect(pairs[0]!.columns).to.deep.equal(['c0', 'c3'])
      expect(Math.atan2(pairs[0]!.t[1], pairs[0]!.t[0])).to.be.closeTo(0.7 + Math.PI / 10, 0.05)
      expect(nEff).to.equal(30)
      expect(pairs[0]!.falseAlarm).to.equal(6 * falseAlarm(30, pairs[0]!.magnitudeSquared))
      expect(pairs[5]!.falseAlarm).to.equal(1)
    },
  )

  it('finds nothing in noise, however many pairs there are', async () => {
    for (const seed of [1, 2, 3]) {
      const { names, rows } = noise(24, 100, seed)
      const { pairs } = await analyzed(csv(names, rows), { matrix: true })
      expect(pairs[0]!.falseAlarm, `seed ${seed}`).to.be.greaterThan(0.01)
    }
  })

  it('compares raw samples by their blocks', async () => {
    const { columns, blocks, pairs } = await analyzed('', { file: WEATHER, matrix: true, ...DAILY })
    expect(columns).to.deep.equal(['pressure', 'temperature', 'wind'])
    expect(blocks).to.equal(364)
    expect(pairs.map(({ magnitudeSquared }) => magnitudeSquared.toFixed(3))).to.deep.equal(['0.965', '0.951', '0.939'])
  })

  it('takes every column of numbers but the times, and names those that it cannot judge', async () => {
    const text = csv(['t', 'who', 'a', 'b', 'gap'], [[0, 'x', 1, 2, ''], [1, 'x', 2, 3, 4]]) // oxfmt-ignore
    const { columns, warnings } = await analyzed(text, { matrix: true, timeColumn: 't' })
    expect(columns).to.deep.equal(['a', 'b'])
    expect(warnings).to.deep.equal([
      'these columns were left out, because their first row is empty: gap; name the columns to include them',
    ])
    const lines = '{"a":1,"b":2,"who":"x"}\n{"b":4,"a":3}\n'
    expect((await analyzed(lines, { matrix: true })).pairs[0]!.magnitudeSquared).to.be.closeTo(1, 1e-12)
  })

  it('warns when neighbouring phases are alike, until it is told the bandwidth', async () => {
    const text = csv(['a', 'b'], Array.from({ length: 50 }, (_, k) => [k / 9, k / 8])) // oxfmt-ignore
    expect((await analyzed(text, { matrix: true })).warnings[0]).to.match(/^neighbouring phases are alike.*--bandwidth/)
    expect((await analyzed(text, { matrix: true, bandwidth: 0.5 })).warnings).to.deep.equal([])
  })

  it('names the line and the column of a bad cell', async () => {
    const { code, message } = await refusal('a,b\n1,2\n1,x\n', { matrix: true })
    expect([code, message]).to.deep.equal(['E_INPUT_NUMBER', 'line 3: b is not a finite number: "x"'])
    const backward = await refusal('t,a,b\n1,1,2\n0,1,2\n', { matrix: true, timeColumn: 't' })
    expect([backward.code, backward.message]).to.deep.equal(['E_INPUT_TIME', 'line 3: time 0 s does not follow 1 s'])
    expect(await refusal('a,b\n1,2\n', { phaseColumns: ['a', 'c'] })).to.include({ code: 'E_INPUT_COLUMN' })
    expect(await refusal('{"a":1,\n', { matrix: true })).to.include({ code: 'E_INPUT_SYNTAX' })
    expect(await refusal(`a,b\n${'1'.repeat(70_000)},2\n`, { matrix: true })).to.include({ code: 'E_INPUT_LINE' })
  })

  it('refuses more than it can hold, options that do not go together, and nothing to compare', async () => {
    const wide = noise(MAX_COLUMNS + 1, 1)
    const many = await refusal(csv(wide.names, wide.rows), { matrix: true })
    expect([many.code, many.message]).to.deep.equal([
      'E_MATRIX_SIZE',
      '513 columns are too many; a matrix can have at most 512',
    ])
    const long = { matrix: true, block: 2 ** 20, rateHz: 1, omega: 1 }
    expect(await refusal('a,b,c,d,e\n1,2,3,4,5\n', long)).to.include({ code: 'E_MATRIX_SIZE' })
    for (const bad of [
      {},
      { matrix: true, columns: ['a', 'b'], ...DAILY },
      { columns: ['a', 'b'] },
      { phaseColumns: ['a', 'b'], ...DAILY },
      { phaseColumns: ['a'] },
      { phaseColumns: ['a', 'a'] },
      { matrix: true, rateHz: 1, timeColumn: 't' },
      { matrix: true, omega: 1 },
      { matrix: true, bandwidth: 2 },
      { matrix: true, block: 24, rateHz: 1 },
      { matrix: true, block: 24, omega: 1 },
    ]) {
      expect((await refusal('a,b\n1,2\n', bad)).code, JSON.stringify(bad)).to.equal('E_USAGE')
    }
    expect(await refusal('a,b\n', { matrix: true })).to.include({ code: 'E_INPUT_EMPTY' })
    expect(await refusal('a,b\n1,2\n', { matrix: true, ...DAILY })).to.include({ code: 'E_INPUT_EMPTY' })
    expect(await refusal('a,b\n1,x\n', { matrix: true })).to.include({ code: 'E_INPUT_COLUMN' })
    expect(await refusal('a,a\n1,2\n', { matrix: true })).to.include({ code: 'E_INPUT_COLUMN' })
  })
})

describe('coherence analyze: the verb with many columns', () => {
  async function printed(input: string, ...flags: string[]): Promise<string> {
    const io = memoryIo()
    const program = createProgram()
    registerCoherenceAnalyze(program.command('coherence'), { ...io, stdin: Readable.from([Buffer.from(input)]) })
    await program.parseAsync(['coherence', 'analyze', ...flags], { from: 'user' })
    return io.written()
  }

  it('prints a small matrix, and the pairs with their false alarms', async () => {
    const daily = ['--block', '24', '--rate', '1/3600', '--period', '86400']
    const text = await printed('', WEATHER, '--columns', 'temperature,wind', ...daily)
    expect(text).to.match(/^temperature +1\.000 +0\.951$/m)
    expect(text).to.match(/^temperature +wind +0\.951 +\d\.\de-\d+ +0\.043 rad$/m)
  })

  it('lists only the strongest pairs of many columns', async () => {
    const { names, rows } = noise(12, 30)
    const text = await printed(csv(names, rows), '-', '--matrix')
    expect(text.match(/^c\d+ +c\d+ /gm)).to.have.length(20)
    expect(text).to.include('… and 46 weaker pairs, see --json')
  })

  it('prints names of columns without what would steer a terminal', async () => {
    const text = await printed('a\u001b[31m,b,\u001b[2Jc\n1,2,\n', '-', '--matrix')
    expect(text).to.include('a�[31m').and.not.to.include('\u001b')
  })

  it('refuses flags of one signal', async () => {
    const code = (...flags: string[]) =>
      printed('a,b\n1,2\n', '-', '--matrix', ...flags).catch((error: { message: string }) => error.message)
    expect(await code('--tau', '4')).to.match(/--tau goes with one signal/)
    expect(await code('--threshold', '0.95')).to.match(/--threshold goes with one signal/)
    expect(await code('--column', 'a')).to.match(/--column goes with one signal/)
  })
})
