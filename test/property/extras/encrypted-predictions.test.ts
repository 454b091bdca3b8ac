import { expect } from 'chai'
import * as fc from 'fast-check'
import { encryptedScores } from '../../../node/extras/compute/learn/encrypted/client.ts'
import { Evaluator, maxRowNormOf } from '../../../node/extras/compute/learn/encrypted/evaluator.ts'
import { isAnswer, isRequest, Layout, SLOTS } from '../../../node/extras/compute/learn/encrypted/layout.ts'
import { findSeal } from '../../../node/extras/compute/learn/encrypted/library.ts'
import { Key, Scheme } from '../../../node/extras/compute/learn/encrypted/scheme.ts'
import { inFull } from '../../helpers/in-full.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'

const never = new AbortController().signal
const modelOf = (classes: number, weights) => ({
  inputs: { classes: Array.from({ length: classes }, String) },
  weights: Float64Array.from(weights),
})
const examplesOf = (rows) => rows.map((row, at) => ({ line: at + 2, inputs: Float32Array.from(row), label: -1 }))

describe('encrypted predictions', () => {
  let scheme: Scheme
  before(async () => (scheme = await Scheme.open(findSeal(import.meta.dirname, 'this machine'))))
  after(() => scheme[Symbol.dispose]())

  function scoresOf(model, rows, onAnswer = (bytes) => bytes) {
    const classes = model.inputs.classes.length
    const layout = new Layout(model.weights.length / classes, classes)
    const answersTo = (text) =>
      Array.from({ length: layout.answers }, (_, at) =>
        onAnswer(Buffer.from(scheme.evaluate(layout, model.weights, Buffer.from(text, 'base64'), at))),
      )
    const exchange = async (texts) => texts.flatMap(answersTo).map((bytes) => bytes.toString('base64'))
    return encryptedScores(scheme, examplesOf(rows), { classes, maxRowNorm: maxRowNormOf(model) }, exchange)
  }

  it('give every row and class one block, for every shape', async () => {
    const shapes = fc.property(
      fc.integer({ min: 2, max: 4097 }),
      fc.integer({ min: 2, max: 1000 }),
      (width, classes) => {
        const layout = new Layout(width, classes)
        const blocks = Array.from({ length: layout.answers }, (_, at) => [...layout.blocks(at)]).flat()
        expect(new Set(blocks.map(({ row, label }) => row * classes + label)).size).to.equal(layout.rows * classes)
        expect(blocks).to.have.length(layout.rows * classes)
        expect(Math.max(...blocks.map(({ start }) => start + width))).to.be.below(SLOTS)
      },
    )
    await fc.assert(shapes, { seed: SEED, numRuns: rounds(50) })
  })

  inFull.it('equal the plain scores', async () => {
    const sizes = [fc.integer({ min: 2, max: 4097 }), fc.integer({ min: 2, max: 4 }), fc.nat(1000)] as const
    const agreement = fc.property(...sizes, async (width, classes, phase) => {
      const wave = (length, from) => Array.from({ length }, (_, at) => Math.sin(from + at * at) / 4)
      const [model, rows] = [modelOf(classes, wave(width * classes, phase)), [wave(width, 1), wave(width, 2)]]
      const scores = await scoresOf(model, rows)
      for (const [at, row] of rows.entries())
        for (let label = 0; label < classes; label++) {
          const plain = row.reduce((sum, value, column) => sum + value * model.weights[label * width + column], 0)
          expect(scores[at][label]).to.be.closeTo(plain, 0.01)
        }
    })
    await fc.assert(agreement, { seed: SEED, numRuns: rounds(2), examples: [[4097, 2, 0]] })
  })

  it('reach the bound without wrapping, and refuse a longer row by its line', async () => {
    const model = modelOf(2, [10, 0, -10, 0])
    expect([...(await scoresOf(model, [[49.875, 1]]))[0]]).to.eql([498.75, -498.75])
    expect(
      await scoresOf(model, [
        [1, 1],
        [52, 1],
      ]).catch(String),
    ).to.include('line 3: the values are too large')
    for (const weight of [600, NaN]) expect(() => maxRowNormOf(modelOf(2, [weight, 0, 0, 0]))).to.throw('too large')
  })

  it('notice a flipped bit in an answer', async () => {
    const flip = (bytes) => bytes.fill(bytes[1006] ^ 1, 1006, 1007)
    expect(await scoresOf(modelOf(2, [0, 0, 0, 0]), [[1, 1]], flip).catch(String)).to.include('damaged')
  })

  inFull.it('take only requests and answers of the exact form', async () => {
    using key = new Key(scheme, new Layout(2, 2))
    const good = key.encrypt([])
    expect(isRequest(good)).to.equal(true)
    const answer = scheme.evaluate(new Layout(2, 2), new Float64Array(4), good, 0)
    expect([answer, answer.with(5, 2), answer.with(94, 2)].map(isAnswer)).to.eql([true, false, false])
    // The three headers each have a flag for compression.
    const compressed = [5, 94, 131_190].map((at) => good.with(at, 2))
    const cut = [new Uint8Array(), good.subarray(0, -1), Buffer.concat([good, Buffer.of(0)])]
    const evaluator = new Evaluator(import.meta.dirname)
    const outOfRange = good.with(120, 255)
    for (const requests of [[], Array(33).fill(good), ...[...compressed, ...cut, outOfRange].map((one) => [one])]) {
      const refusal = await evaluator.evaluate(modelOf(2, [1, 0, 0, 1]), requests, never).catch(({ code }) => code)
      expect(refusal).to.equal('E_MODEL_INPUT')
    }
  })
})
