import { Readable } from 'node:stream'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { analyzeMatrix } from '../../../../node/sensing/coherence/analyze/matrix.ts'
import { analyze } from '../../../../node/sensing/coherence/index.ts'
import { ByteReader } from '../../../../node/sensing/inputs/wav/byte-reader.ts'
import { Wav } from '../../../../node/sensing/inputs/wav/wav.ts'
import { decimate, paceSamples } from '../../../../node/sensing/signals/feed/samples.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { chunk, makeWav } from '../../../helpers/sensing/wav.ts'

const { signal } = new AbortController()
const inPieces = (bytes: Buffer, length = 1001) =>
  Readable.from(
    Array.from({ length: Math.ceil(bytes.length / length) }, (_, k) => bytes.subarray(k * length, (k + 1) * length)),
  )
const run = (bytes: Buffer, options = {}) =>
  analyze({ file: '-', periodS: 0.02, window: 40, ...options }, { signal, stdin: inPieces(bytes) })
const refusal = (bytes: Buffer, options = {}) =>
  run(bytes, options).then(
    () => 'accepted',
    ({ message }) => message,
  )

describe('a WAV recording', () => {
  const tags = [chunk('bext', Buffer.alloc(603, 1)), chunk('LIST', Buffer.from('INFOdata'))]
  const forms = {
    '8 bits': { bits: 8 },
    '24 bits in three channels': { bits: 24, channels: 3, isExtensible: true },
    '24 bits in four bytes': { bits: 24, width: 4 },
    '32 bits': { bits: 32 },
    floats: { bits: 32, codec: 3, isExtensible: true },
    doubles: { bits: 64, codec: 3 },
    'the sizes of RF64': { isRf64: true, after: tags },
    'other chunks': { before: tags, after: tags },
    ...Object.fromEntries([0, 0x7ffff000, 2 ** 31, 2 ** 32 - 1].map((size) => [`the placeholder ${size}`, { size }])),
  }
  for (const [title, form] of Object.entries(forms))
    it(`is read whole with ${title}`, async () => {
      const wav = await Wav.open(new ByteReader(inPieces(makeWav(form), 37)), '-')
      const samples = (await Array.fromAsync(wav.read([0]))).flatMap(([some]) => [...some])
      expect([samples.length, wav.damage]).to.deep.equal([1000, undefined])
      expect(Math.max(...samples.map((x, k) => Math.abs(x - 0.5 * Math.cos((Math.PI * k) / 10))))).to.be.below(0.004)
    })

  it('is analysed at its own rate, by channel or as a matrix', async () => {
    const stereo = makeWav({ channels: 2 })
    const [first, right] = [await run(stereo), await run(stereo, { column: 'right' })]
    expect(first).to.include({ input: 'WAV, 16-bit PCM, 2 channels, 1000 Hz', blocks: 50, collapsed: true })
    expect([first.warnings[0], right.warnings]).to.deep.equal(['channel 1 of 2 was read; --column chooses another', []])
    expect(Math.abs(right.t[1])).to.be.closeTo(1, 1e-3)
    const { pairs } = await analyzeMatrix(
      { file: '-', matrix: true, periodS: 0.02 },
      { signal, stdin: inPieces(stereo) },
    )
    expect(pairs[0].t[1]).to.be.closeTo(-1, 1e-3)
  })

  it('goes on with the next file of a stream', async () => {
    expect(await run(Buffer.concat([makeWav(), makeWav()]))).to.deep.include({ samples: 2000, warnings: [] })
    expect((await run(Buffer.concat([makeWav(), makeWav({ bits: 8 })]))).warnings[0]).to.include('another format')
  })

  inFull.it('names the cause when it cannot be read, or only in part', async () => {
    expect((await run(makeWav().subarray(0, 1845))).warnings[0]).to.include('cut off: it holds 900 of 1000 samples')
    expect((await run(makeWav({ size: 1800 }))).warnings[0]).to.include('goes on after the 900 samples')
    for (let length = 4; length < 60; length++)
      expect(await refusal(makeWav().subarray(0, length))).to.include('cut off')
    expect(await refusal(makeWav({ bits: 32 }).fill(24, 34, 35))).to.include('more than the 24 bits')
    expect(await refusal(makeWav({ codec: 0x11 }))).to.include('compressed with IMA ADPCM')
    expect(await refusal(makeWav({ codec: 7, isExtensible: true }))).to.include('compressed with µ-law')
    expect(await refusal(Buffer.from('fLaC\0\0\0"'))).to.include('compressed with FLAC')
    expect(await refusal(makeWav({ seconds: 0, after: tags }))).to.include('no samples')
    expect(await refusal(makeWav(), { column: '2' })).to.include('no channel 2')
    expect(await refusal(makeWav(), { rateHz: 8000 })).to.include('rate is 1000 Hz')
    expect(await refusal(makeWav(), { periodS: 0.001 })).to.include('so fast a rhythm')
  })

  inFull.it('is read or refused with a code, whatever its header holds', async () => {
    const edits = fc.array(fc.tuple(fc.integer({ min: 12, max: 110 }), fc.nat(255)), { maxLength: 3 })
    await fc.assert(
      fc.property(edits, async (some) => {
        const bytes = makeWav({ seconds: 0.05, isRf64: true, isExtensible: true })
        for (const [at, byte] of some) bytes[at] = byte
        await run(bytes).catch(({ code }) => expect(code).to.match(/^E_/))
      }),
    )
  })
})

describe('the samples of signal feed', () => {
  it('keep the rhythm, and lose a tone that would fold onto it', async () => {
    async function findPeak(hz: number): Promise<number> {
      const wav = await Wav.open(new ByteReader(inPieces(makeWav({ rate: 8000, hz }))), '-')
      const samples = (await Array.fromAsync(decimate(wav.read([0]), 8))).flat()
      expect(samples).to.have.length(1000)
      return Math.max(...samples.slice(1))
    }
    expect(await findPeak(50)).to.be.closeTo(0.5, 0.005)
    expect(await findPeak(950)).to.be.below(0.002)
  })

  it('are played at their own speed from a file, and never held back from a fast sound card', async () => {
    async function measureSleepMs(seconds: number, msPerSecond: number, backlogS = 0): Promise<number> {
      let [now, slept] = [0, 0]
      async function* source() {
        for (let k = 0; k < seconds; k++, now += k < backlogS ? 0 : msPerSecond) yield Array(20).fill(k)
      }
      const clock = { now: () => now + slept, sleep: async (ms: number) => void (slept += ms) }
      expect((await Array.fromAsync(paceSamples(source(), 20, clock, signal))).flat()).to.have.length(20 * seconds)
      return slept
    }
    expect([await measureSleepMs(3, 0), await measureSleepMs(60, 0)]).to.deep.equal([3000, 60_000])
    expect(await measureSleepMs(8000, 995, 20)).to.equal(0)
  })
})
