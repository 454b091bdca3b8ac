import { expect } from 'chai'
import { Uint8ArrayList } from 'uint8arraylist'
import { YamuxDecoder } from '../../../../node/mesh/network/transport/yamux-decoder.ts'
import { inFull } from '../../../helpers/in-full.ts'

const [DATA, WINDOW_UPDATE] = [0, 1]
const [SYN, FIN] = [1, 4]
const LIMIT = 100

function frame(type: number, flag: number, length: number, data = ''): Buffer {
  const header = Buffer.of(0, type, 0, flag, 0, 0, 0, 7, 0, 0, 0, 0)
  header.writeUInt32BE(length, 8)
  return Buffer.concat([header, Buffer.from(data)])
}

function decoded(...chunks: (Uint8Array | Uint8ArrayList)[]) {
  const decoder = new YamuxDecoder(LIMIT)
  const frames = chunks.flatMap((chunk) => [...decoder.emitFrames(chunk)])
  return frames.map(({ header, data }) => ({ ...header, text: data && Buffer.from(data.subarray()).toString() }))
}

describe('the decoder of yamux', () => {
  it('hands on the parts of a frame as they come: the first opens the stream, the last ends it', () => {
    expect(decoded(frame(DATA, SYN | FIN, 6, 'a'), Buffer.from('bc'), Buffer.from('def'))).to.deep.equal([
      { type: DATA, streamID: 7, flag: SYN, length: 1, text: 'a' },
      { type: DATA, streamID: 7, flag: 0, length: 2, text: 'bc' },
      { type: DATA, streamID: 7, flag: FIN, length: 3, text: 'def' },
    ])
  })

  inFull.it('reads the same wherever the bytes are cut', () => {
    const update = frame(WINDOW_UPDATE, 0, 2 ** 31)
    const wire = Buffer.concat([frame(DATA, SYN, 3, 'one'), update, frame(DATA, 0, 3, 'two'), frame(DATA, FIN, 0)])
    for (let first = 0; first <= wire.length; first++) {
      for (let second = first; second <= wire.length; second++) {
        const [a, b, c] = [wire.subarray(0, first), wire.subarray(first, second), wire.subarray(second)]
        for (const frames of [decoded(a, b, c), decoded(new Uint8ArrayList(a, b), c)]) {
          const told = frames.map(({ flag, text, length }) => `${flag > 0 ? `[${flag}]` : ''}${text ?? length}`)
          expect(told.join('')).to.equal(`[1]one${2 ** 31}two[4]`)
        }
      }
    }
  })

  it('refuses by the header alone a frame that fits no window, or of another version', () => {
    expect(decoded(frame(DATA, 0, LIMIT))).to.deep.equal([])
    expect(() => decoded(frame(DATA, 0, LIMIT + 1))).to.throw('the limit is 100')
    expect(() => decoded(frame(DATA, 0, 1).fill(1, 0, 1)))
      .to.throw('version')
      .with.property('reason', 1)
  })
})
