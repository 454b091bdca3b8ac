import { Readable } from 'node:stream'
import { expect } from 'chai'
import { analyze } from '../../../../node/sensing/coherence/index.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { makePulses } from '../../../helpers/sensing/pulses.ts'
import { makeNoise, type Curve } from '../../../helpers/sensing/replayed-grid.ts'
import { makeWav } from '../../../helpers/sensing/wav.ts'

const run = (input: Buffer, options = {}) =>
  analyze({ file: '-', ...options }, { signal: new AbortController().signal, stdin: Readable.from([input]) })

function makeTable(rateHz: number, seconds: number, columns: Record<string, Curve>): Buffer {
  const rows = Array.from({ length: rateHz * seconds }, (_, k) =>
    Object.values(columns).map((of) => of(k / rateHz).toFixed(4)),
  )
  return Buffer.from([Object.keys(columns), ...rows].join('\n'))
}

describe('coherence analyze without flags', () => {
  it('finds the rhythm of a WAV file, and its choices give the same result again', async () => {
    const wav = makeWav({ hz: 49.3, seconds: 4 })
    const { chosen, ...result } = await run(wav)
    expect(result.collapsed).to.equal(true)
    for (const hz of [1 / chosen!.periodS!, result.frequency!.lowestHz, result.frequency!.highestHz])
      expect(hz).to.be.closeTo(49.3, 0.002)
    expect(await run(wav, chosen)).to.eql(result)
  })

  it('adds the frequency to a complete call, and chooses nothing', async () => {
    const { chosen, collapsed, frequency } = await run(makeWav({ hz: 49.3, seconds: 3 }), { periodS: 0.02, tauS: 1 })
    expect([chosen, collapsed]).to.eql([undefined, false])
    expect(frequency!.hz).to.be.closeTo(49.3, 0.001)
  })

  inFull.it('finds the times, the column and the fundamental, with the extremes of the frequency', async () => {
    const turns: Curve = (t) => 60 * t - 0.4 * Math.max(0, t - 4)
    const hum: Curve = (t) =>
      [1, 2, 3].reduce((sum, order) => sum + order * Math.cos(2 * Math.PI * order * turns(t)), 0)
    const { chosen, frequency } = await run(makeTable(1000, 8, { time: (t) => t, noise: makeNoise(1), hum }))
    expect(chosen).to.include({ column: 'hum', timeColumn: 'time' })
    expect(frequency!.lowestHz).to.be.closeTo(59.6, 0.01)
    expect(frequency!.highestHz).to.be.closeTo(60, 0.01)
  })

  inFull.it('gives the rate of a heart, and not that of a harmonic or of the breath', async () => {
    for (const wave of makePulses())
      expect(60 * (await run(makeTable(50, 100, { wave }), { rateHz: 50 })).frequency!.hz).to.be.closeTo(104, 1)
  })

  it('says what it cannot choose', async () => {
    const noise = makeTable(100, 10, { noise: makeNoise(1) })
    expect(await run(noise).catch(({ hint }) => hint)).to.include('--rate')
    expect(await run(noise, { rateHz: 100 }).catch(({ message }) => message)).to.include('no rhythm stands out')
    expect((await run(noise, { rateHz: 100, periodS: 0.2 })).frequency).to.equal(null)
  })
})
