import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { expect } from 'chai'
import { snappyCompress } from 'hyparquet-writer/src/snappy.js'
import { decodeRequest, encodeResponse, encodeSeries } from '../../../../node/sensing/remote-read/wire.ts'

function request(type: number, value: string): Uint8Array {
  const query = new BinaryWriter().uint32(0x0a).fork().uint32(0x08).int64(-5).uint32(0x10).int64(1.8e12)
  query.uint32(0x1a).fork().uint32(0x08).uint32(type).uint32(0x12).string('room').uint32(0x1a).string(value).join()
  return snappyCompress(query.join().finish())
}

describe('remote read', () => {
  it('reads a span and the four kinds of matcher, whose patterns match whole values', () => {
    expect(decodeRequest(request(0, 'a'))[0]).to.include({ fromMs: -5, toMs: 1.8e12 })
    const matching = (type: number) =>
      ['a.', 'ab', 'abc'].filter(decodeRequest(request(type, 'a.'))[0].matchers[0].matches)
    expect([0, 1, 2, 3].map(matching)).to.deep.equal([['a.'], ['ab', 'abc'], ['a.', 'ab'], ['abc']])
  })

  it('refuses a request that is cut, too large or has a bad matcher', () => {
    for (const body of [request(0, 'a').subarray(0, 9), request(0, 'a'.repeat(3e5)), request(2, '('), request(4, 'a')])
      expect(() => decodeRequest(body)).to.throw('not a request of remote read')
  })

  it('writes the labels of a series in order, and then its samples', () => {
    const series = encodeSeries({ labels: new Map(Object.entries({ b: '2', a: '1' })), timesMs: [300], values: [1] })
    expect(Buffer.from(encodeResponse([[series]])).toString('hex')).to.equal(
      ['22fc21000000', '0a200a1e', '0a060a0161120131', '0a060a0162120132', '120c09000000000000f03f10ac02'].join(''),
    )
  })
})
