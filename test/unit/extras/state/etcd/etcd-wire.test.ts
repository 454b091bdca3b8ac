import { expect } from 'chai'
import { FrameReader } from '../../../../../node/extras/state/etcd/frames.ts'
import { withValidAuthority } from '../../../../../node/extras/state/etcd/hpack.ts'
import { parseObjects } from '../../../../../node/extras/state/etcd/json.ts'
import { METHODS } from '../../../../../node/extras/state/etcd/messages.ts'
import { GrpcError } from '../../../../../node/extras/state/etcd/status.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const hex = (text) => Buffer.from(text.replaceAll(' ', ''), 'hex')

describe('the wire format of etcd', () => {
  const put = { key: Buffer.from('k'), value: Buffer.alloc(3000, 1), lease: 'ffffffffffffffff' }
  const frame = METHODS.Txn.request.frame({ success: [{ txn: { failure: [{ put }] } }] })

  it('finds the same messages however their bytes are split', () => {
    const bytes = Buffer.concat([frame, Buffer.alloc(5), frame])
    for (const size of [1, 2, 5, 7, frame.length, bytes.length]) {
      const [reader, messages] = [new FrameReader(4096), []]
      for (let at = 0; at < bytes.length; at += size) messages.push(...reader.read(bytes.subarray(at, at + size)))
      expect(messages).to.deep.equal([frame.subarray(5), Buffer.alloc(0), frame.subarray(5)])
    }
    expect(METHODS.Txn.request.decode(frame.subarray(5)).success[0].txn.failure).to.deep.equal([{ put }])
  })

  inFull.it('decodes a damaged message or refuses it with a status', () => {
    for (let at = 5; at < 30; at++) {
      for (let byte = 0; byte < 256; byte += 3) {
        try {
          METHODS.Txn.request.decode(frame.with(at, byte).subarray(5))
        } catch (error) {
          expect(error).to.be.instanceOf(GrpcError)
        }
      }
    }
  })

  it('refuses a JSON body with too many values, but counts none within a string', () => {
    const many = (item) => Array(200_000).fill(item).join(',')
    for (const body of [`{"success":[${many('{}')}]}`, `{"a":[${many('0')}]}`, '{}'.repeat(40_000), '['.repeat(40_000)])
      expect(() => parseObjects(body)).to.throw('too many operations')
    expect(parseObjects(`{"a":"${many('{')}"} {}`)).to.have.length(2)
  })

  it('replaces the slashes of an authority, and nothing else', () => {
    // These are the Huffman codes of https://www.example.com and www.example.com.
    const repaired = withValidAuthority(hex('8386 4191 9d29ad171863c78f0b97c8e9ae82ae43d3 be'))
    expect(repaired.toString('latin1')).to.equal('\x83\x86\x41\x17https:--www.example.com\xbe')
    expect(withValidAuthority(hex('8386 418c f1e3c2e5f23a6ba0ab90f4ff'))).to.equal(undefined)
    expect(withValidAuthority(hex('41 ff ff ff ff ff ff'))).to.equal(undefined)
  })
})
