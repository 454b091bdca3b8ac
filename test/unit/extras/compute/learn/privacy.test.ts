import { expect } from 'chai'
import { noiseMultiplier } from '../../../../../node/extras/compute/learn/accountant.ts'
import {
  addInto,
  conceal,
  isUsableKey,
  publicKeyOf,
  sigmaOf,
  UNIT,
} from '../../../../../node/extras/compute/learn/masking.ts'
import { Noise } from '../../../../../node/extras/compute/learn/noise.ts'
import { Slices } from '../../../../../node/extras/compute/learn/slices.ts'
import { gradientOf } from '../../../../../node/extras/compute/learn/softmax.ts'
import { planOf } from '../../../../helpers/compute/learning.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const secrets = [8, 16, 24].map((n) => new Uint8Array(32).fill(n))
const keys = secrets.map(publicKeyOf)
const hide = (vector, own, more = {}) =>
  conceal(vector, { secret: secrets[own], keys, own, context: 'round 1', sigma: 0, ...more }, new Slices())

async function sumOf(vectors) {
  const total = new BigInt64Array(vectors[0].length / 8)
  for (const vector of vectors) await addInto(total, vector, new Slices())
  return Array.from(total, Number)
}

describe('privacy in a round', () => {
  it('needs the noise of the analytic Gaussian mechanism', () => {
    expect(noiseMultiplier(1, 1e-5, 1)).to.be.closeTo(3.7306, 1e-3)
    expect(noiseMultiplier(3, 1e-5, 100)).to.be.closeTo(13.906, 1e-2)
  })

  inFull.it('draws each integer as often as the discrete Gaussian says', () => {
    const [noise, counts, draws] = [new Noise(new Uint8Array(32)), new Map(), 60_000]
    for (let n = 0; n < draws; n++) {
      const value = noise.gaussian(3)
      counts.set(value, (counts.get(value) ?? 0) + 1)
    }
    for (let value = -10; value <= 10; value++) {
      const expected = (draws * Math.exp(-(value ** 2) / 18)) / (3 * Math.sqrt(2 * Math.PI))
      expect(counts.get(value), `${value}`).to.be.closeTo(expected, 4 * Math.sqrt(expected))
    }
  })

  it('cancels masks only in the sum of everybody for one round, also beyond 32 bits', async () => {
    const vector = Float64Array.of(2 ** 40, -5, 0)
    const masked = await Promise.all([0, 1, 2].map((own) => hide(vector, own)))
    expect(await sumOf(masked)).to.eql([3 * 2 ** 40, -15, 0])
    expect(Math.abs((await sumOf(masked.slice(1)))[2])).to.be.above(2 ** 40)
    expect(await hide(vector, 0, { context: 'round 2' })).not.to.eql(masked[0])
    expect(isUsableKey(new Uint8Array(32))).to.equal(false)
  })

  it('keeps a vector masked when a participant presents the key of another as its own', async () => {
    const [sent] = await sumOf([await hide(Float64Array.of(7), 1, { keys: [keys[0], keys[1], keys[0]] })])
    expect(Math.abs(sent)).to.be.above(2 ** 40)
  })

  it('has enough noise without the share of any one participant', async () => {
    const sigma = sigmaOf(planOf().plan)
    const total = await sumOf(await Promise.all([0, 1, 2].map((own) => hide(new Float64Array(10_000), own, { sigma }))))
    const deviation = Math.sqrt(total.reduce((sum, value) => sum + value ** 2, 0) / total.length)
    expect((deviation * Math.sqrt(2 / 3)) / UNIT / noiseMultiplier(3, 1e-5, 3)).to.be.closeTo(1, 0.03)
  })

  it('bounds what one row adds, however extreme it is', async () => {
    for (const size of [0.1, 1, 1e3, 1e6, Infinity, NaN]) {
      const example = { line: 1, inputs: Float32Array.of(size, -size, 1), label: 1 }
      const gradient = await gradientOf(Float64Array.of(3, 1, 0, -2, 5, 1), [example], 0.5, new Slices())
      expect(gradient.every(Number.isInteger), `${size}`).to.equal(true)
      expect(Math.hypot(...gradient)).to.be.at.most(UNIT)
    }
  })

  inFull.it('lets other work run while it trains', async () => {
    const inputs = new Float32Array(1000).fill(1)
    const examples = Array.from({ length: 2000 }, () => ({ line: 1, inputs, label: 0 }))
    let hasRun = false
    setImmediate(() => (hasRun = true))
    await gradientOf(new Float64Array(10_000), examples, 1, new Slices())
    expect(hasRun).to.equal(true)
  })
})
