import { deepStrictEqual } from 'node:assert'
import * as dagCbor from '@ipld/dag-cbor'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { decodeUsual } from '../../protocols/shared/dag-cbor-decode.ts'
import { encode, encodesTo } from '../../protocols/shared/dag-cbor.ts'
import { IS_SAMPLE, rounds, SEED } from '../helpers/seeds.ts'

const CID_TEXT = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e'

/** As the library has it, or its error. */
function outcome(run: (value: unknown) => Uint8Array, value: unknown): string {
  try {
    return Buffer.from(run(value)).toString('hex')
  } catch (error) {
    return (error as Error).message
  }
}

const value = fc.letrec((tie) => ({
  any: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.string({ unit: 'binary', maxLength: 80 }),
    fc.string({ maxLength: 300 }),
    fc.maxSafeInteger(),
    fc.double(),
    fc.boolean(),
    fc.constantFrom(null, undefined, -0, 23, 24, 255, 256, 65_535, 65_536, 2 ** 32, -(2 ** 32) - 1, 2 ** 60, 7n),
    fc.constant(CID.parse(CID_TEXT)),
    fc.uint8Array({ maxLength: 70 }),
    fc.array(tie('any'), { maxLength: 30 }),
    fc.dictionary(fc.oneof(fc.string({ maxLength: 8 }), fc.constantFrom('/', 'é', 'bytes')), tie('any')),
  ),
})).any

describe('dag-cbor', () => {
  it('has the bytes of the library, or its error', async () => {
    const isSame = (one: unknown) => void expect(outcome(encode, one)).to.equal(outcome(dagCbor.encode, one))
    await fc.assert(fc.property(value, isSame), { seed: SEED, numRuns: rounds(2_000) })
  })

  it('goes on after what could not be encoded, and gives bytes that are nobody else’s', () => {
    const first = encode({ a: 1 })
    expect(() => encode({ a: [1, undefined] })).to.throw('undefined')
    const circle: unknown[] = []
    circle.push(circle)
    expect(() => encode(circle)).to.throw('circular')
    expect(
      Buffer.from(encode('x'.repeat(10_000)))
        .subarray(0, 3)
        .toString('hex'),
    ).to.equal('792710')
    expect([...first]).to.deep.equal([0xa1, 0x61, 0x61, 1])
  })

  it('takes a long text for ASCII only where it is', () => {
    for (const odd of ['', 'é', '\ufeff', '\ufffd', '\ud800', '🙂'])
      for (const text of ['x'.repeat(70) + odd, odd + 'x'.repeat(70)]) {
        expect(outcome(encode, [text, 1])).to.equal(outcome(dagCbor.encode, [text, 1]))
        expect(decodeUsual(encode(text), 0)).to.equal(odd === '' ? text : undefined)
      }
    expect(decodeUsual(encode('x'.repeat(70)).with(9, 0x80), 0)).to.equal(undefined)
  })

  it('tells its own bytes from any others', () => {
    for (const one of [{ a: [1, 'b'] }, { é: 2n ** 60n }]) {
      const bytes = encode(one)
      const others = [bytes, bytes.subarray(0, -1), bytes.with(1, 7), Uint8Array.of(...bytes, 0)]
      expect(others.map((other) => encodesTo(one, other))).to.deep.equal([true, false, false, false])
    }
  })
})

describe('dag-cbor, decoded without the library', () => {
  const encoded = value.map((one) => outcome(encode, one)).filter((hex) => /^[0-9a-f]+$/.test(hex))
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 })

  it('is what the library makes of it, also where bytes were changed', async () => {
    let decoded = 0
    const isSame = (hex: string, changes: [number, number][]): void => {
      const bytes = Buffer.from(hex, 'hex')
      for (const [at, byte] of changes) bytes[at % bytes.length] = byte
      const ours = decodeUsual(bytes, 16)
      if (ours === undefined) return
      decoded += 1
      deepStrictEqual(ours, dagCbor.decode(bytes))
    }
    await fc.assert(fc.property(encoded, edits, isSame), { seed: SEED, numRuns: rounds(4_000) })
    expect(decoded).to.be.above(IS_SAMPLE ? 100 : 1_000)
  })

  it('takes a usual message, and keeps none of its bytes', () => {
    const message = {
      v: 1,
      t: 2 ** 41,
      x: -0.5,
      to: [null, true, -9],
      link: CID.parse(CID_TEXT),
      key: new Uint8Array(99),
    }
    const bytes = Buffer.from(encode(message))
    const ours = decodeUsual(bytes, 2)
    bytes.fill(1)
    deepStrictEqual(ours, message)
  })

  for (const [what, hex] of Object.entries({
    'a key twice': 'a2616101616102',
    'a key that is no text': 'a10101',
    'the key __proto__': 'a1695f5f70726f746f5f5fa0',
    'a number that could be shorter': '1817',
    'a big integer': '1b0020000000000000',
    'a list without a length': '9f01ff',
    'a list longer than its bytes': '9affffffff01',
    NaN: 'fb7ff8000000000000',
    'another tag': 'c101',
    'a link that is no CID': 'd82a420001',
    'a byte after the end': '0101',
    'what is nested too deep': '81818101',
  }))
    it(`leaves to the library ${what}`, () => {
      expect(decodeUsual(Buffer.from(hex, 'hex'), 2)).to.equal(undefined)
    })
})
