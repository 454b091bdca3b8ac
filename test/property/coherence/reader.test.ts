import { expect } from 'chai'
import { mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { lineBytes } from '../../../node/sensing/inputs/ingest/lines.ts'
import { NumberReader } from '../../../node/sensing/inputs/ingest/numbers.ts'
import { TableReader } from '../../../node/sensing/inputs/ingest/table.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { newSeeds } from '../../helpers/seeds.ts'
import { saved } from '../../unit/sensing/coherence/recorded.ts'
import { inFull } from '../../helpers/in-full.ts'

/** Times and values of an input that comes in pieces of any length. */
async function read(bytes: Uint8Array, size: () => number): Promise<number[]> {
  const found: number[] = []
  const reader = new TableReader(
    { values: ['température'], time: 'time', onBadSample: 'invalid' },
    { row: (time, [value]) => void found.push(time, value!), bad: () => undefined, warn: () => undefined },
  )
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let at = 0, end = 0; at < bytes.length; at = end) yield bytes.subarray(at, (end = at + size()))
  }
  for await (const lines of lineBytes()(pieces())) reader.take(lines)
  reader.end()
  return found
}

describe('coherence: the reader of recordings', () => {
  const [seed = 1] = newSeeds(1)

  inFull.it('reads a number as JavaScript does, to the last bit', () => {
    const random = mulberry32(seed)
    for (let n = 0; n < 20_000; n++) {
      const text = ((random() - 0.5) * 10 ** Math.floor(12 * random())).toFixed(Math.floor(12 * random()))
      const bytes = Buffer.from(` ${text}\r`)
      const plain = new NumberReader().plain(bytes, 0, bytes.length)
      const value = Number.isNaN(plain) ? new NumberReader().read(text, 'value') : plain
      expect(value, text).to.equal(Number(text))
    }
  })

  inFull.it('reads the same however the input is cut into pieces', async () => {
    const random = mulberry32(seed)
    const note = (k: number) => (k % 7 === 0 ? 'one\r\n"two", é€😀' : '')
    for (const encoding of ['utf8', 'utf16le', 'utf16be'] as const) {
      for (const end of ['\n', '\r\n', '\r']) {
        const bytes = saved({ encoding, end, note })
        const whole = await read(bytes, () => bytes.length)
        expect(whole).to.have.length(480)
        expect(await read(bytes, () => 1 + Math.floor(40 * random()))).to.deep.equal(whole)
      }
    }
  })

  inFull.it('loses what was damaged, or refuses the input with a cause, whatever the damage', async () => {
    const random = mulberry32(seed)
    const below = (limit: number) => Math.floor(limit * random())
    let lost = 0
    for (let n = 0; n < 150; n++) {
      const bytes = saved({ quote: n % 2 === 0 })
      for (let k = 0; k < 4; k++)
        bytes[200 + below(bytes.length - 200)] = '",;\n\r\t 0.-{\\\0\xff'.charCodeAt(below(14))
      try {
        const found = await read(bytes, () => 997)
        // A damaged quote or line end may take its neighbours with it, but no more.
        expect(found.length, `damage ${n}`).to.be.greaterThan(2 * 200)
        lost += 480 - found.length
      } catch (error) {
        expect(error, `damage ${n}`).to.be.instanceOf(CodedError)
      }
    }
    expect(lost).to.be.greaterThan(0)
  })
})
