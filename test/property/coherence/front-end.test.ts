import { expect } from 'chai'
import { blockStep, createBlocks } from '../../../node/sensing/phase/goertzel.ts'
import { falseAlarm } from '../../../node/sensing/phase/statistics.ts'
import { gaussian, mulberry32 } from '../../../node/sensing/inputs/ingest/index.ts'
import { inFull } from '../../helpers/in-full.ts'
import { newSeeds } from '../../helpers/seeds.ts'

type Signal = (random: () => number) => () => number

/** What sensors make of nothing: none of it has a rhythm. */
const SIGNALS: Record<string, Signal> = {
  'white noise': (random) => () => gaussian(random),
  'noise on a steady drift': (random) => {
    let drift = 0
    return () => (drift += 0.1) + gaussian(random)
  },
  'a value that wanders': (random) => {
    let value = 0
    return () => (value += gaussian(random))
  },
  'noise that is cut off': (random) => () => Math.min(0.8, gaussian(random)),
  'noise of a few steps': (random) => () => Math.round(0.3 * gaussian(random)),
  'a wandering value of few steps': (random) => {
    let value = 0
    return () => Math.round((value += 0.2 * gaussian(random)))
  },
}
const WINDOW = 20
const WINDOWS = 200
const BLOCKS = [[10, 10], [24, 24], [25, 24], [60, 24]] as const // oxfmt-ignore

/** |T|² of windows of 20 blocks each. */
function powers(signal: Signal, block: number, cycle: number, seed: number): number[] {
  const next = signal(mulberry32(seed))
  const omega = (2 * Math.PI) / cycle
  const blocks = createBlocks({ omega, block, step: 1 })
  return Array.from({ length: WINDOWS }, (_, window) => {
    let [re, im] = [0, 0]
    for (let k = 0; k < WINDOW * block; k++) {
      const time = window * WINDOW * block + k
      for (const u of blockStep(blocks, { time, value: next(), valid: true })) {
        const [cos, sin] = [Math.cos(omega * u.time), Math.sin(omega * u.time)]
        re += u.re * cos + u.im * sin
        im += u.re * sin - u.im * cos
      }
    }
    return (re ** 2 + im ** 2) / WINDOW ** 2
  })
}

describe('coherence P5: the false alarm holds for raw samples', () => {
  const [seed = 1] = newSeeds(1)
  for (const [name, signal] of Object.entries(SIGNALS)) {
    inFull.it(`${name} shows no more coherence than it says`, () => {
      const all = BLOCKS.flatMap(([block, cycle]) => powers(signal, block, cycle, seed))
      for (const threshold of [0.2, 0.3]) {
        const rate = all.filter((power) => power >= threshold).length / all.length
        expect(rate, `|T|² ≥ ${threshold}`).to.be.at.most(falseAlarm(WINDOW, threshold))
      }
    })
  }
})
