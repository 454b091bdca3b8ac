import { expect } from 'chai'
import * as fc from 'fast-check'
import { encode as varint } from 'uint8-varint'
import { recordHead, RecordReader } from '../../../protocols/lane/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'

const RUNS = { seed: SEED, numRuns: rounds(300) }
const MAX_FRAME_BYTES = 300
const frames = fc.array(fc.uint8Array({ maxLength: MAX_FRAME_BYTES, size: 'max' }), { maxLength: 5 })
const lengths = fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1 })

function* split(bytes: Uint8Array, sizes: number[]): Generator<Uint8Array> {
  for (let [at, index] = [0, 0]; at < bytes.length; index++)
    yield bytes.subarray(at, (at += sizes[index % sizes.length]!))
}

/** Puts a marker and a keepalive after each record of data, also inside frames. */
function laneOf(sent: Uint8Array[], sizes: number[]): { bytes: Buffer; markers: number } {
  const data = [...split(Buffer.concat(sent.flatMap((frame) => [varint(frame.length), frame])), sizes)]
  const records = data.flatMap((one) => [recordHead('data', one.length), one, recordHead('marker'), recordHead('data')])
  return { bytes: Buffer.concat([...records, recordHead('end')]), markers: data.length }
}

function read(bytes: Uint8Array, sizes: number[]) {
  const seen = { frames: [] as Uint8Array[], markers: 0, ends: 0, code: '' }
  const reader = new RecordReader(MAX_FRAME_BYTES, {
    frame: (frame) => seen.frames.push(frame),
    allocate: (length) => new Uint8Array(length),
    marker: () => seen.markers++,
    answer: () => undefined,
    end: () => seen.ends++,
  })
  try {
    for (const chunk of split(Uint8Array.from(bytes), sizes)) {
      reader.push(chunk)
      // A socket uses its buffer again.
      chunk.fill(0)
    }
  } catch (error) {
    if (!(error instanceof CodedError)) throw error
    seen.code = error.code
  }
  return seen
}

describe('the records of a lane', () => {
  it('deliver the frames that were sent, however they are split', async () => {
    const property = fc.property(frames, lengths, lengths, (sent, records, chunks) => {
      const { bytes, markers } = laneOf(sent, records)
      const seen = read(bytes, chunks)
      expect(seen).to.deep.equal({ frames: sent, markers, ends: 1, code: '' })
      for (const frame of seen.frames) expect(frame.buffer.byteLength).to.equal(frame.length)
    })
    await fc.assert(property, RUNS)
  })

  it('stay within their limits when they are damaged, and fail alike however they are split', async () => {
    const edits = fc.array(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 2, 3, 4, 0x7f, 0x80, 0xff)), { minLength: 1 })
    const property = fc.property(frames, lengths, lengths, edits, (sent, records, chunks, changes) => {
      const { bytes } = laneOf(sent, records)
      for (const [at, value] of changes) bytes[at % bytes.length] = value
      const seen = read(bytes, chunks)
      expect(seen.code).to.match(/^(E_FRAME_.*)?$/)
      expect(seen.ends).to.be.at.most(1)
      for (const frame of seen.frames) expect(frame.length).to.be.at.most(MAX_FRAME_BYTES)
      expect(read(bytes, [bytes.length])).to.deep.equal(seen)
    })
    await fc.assert(property, RUNS)
  })

  it('name each fault', () => {
    const codeOf = (...bytes: number[]): string => read(Uint8Array.from(bytes), [1]).code
    expect(codeOf(4, 0, 0, 0)).to.equal('E_FRAME_MALFORMED')
    expect(codeOf(1, 0, 0, 1)).to.equal('E_FRAME_MALFORMED')
    expect(codeOf(3, 0, 0, 0, 0, 0, 0, 1)).to.equal('E_FRAME_MALFORMED')
    expect(codeOf(0, 0, 0, 2, ...varint(MAX_FRAME_BYTES + 1))).to.equal('E_FRAME_TOO_LARGE')
    expect(codeOf(0, 0, 0, 4, 0x80, 0x80, 0x80, 0x80)).to.equal('E_FRAME_TOO_LARGE')
    expect(codeOf(0, 0, 0, 1, 5, 3, 0, 0, 0)).to.equal('E_FRAME_TRUNCATED')
  })
})
