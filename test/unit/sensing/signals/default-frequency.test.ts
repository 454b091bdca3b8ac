import { expect } from 'chai'
import { configSchema } from '../../../../node/app/start/configuration.ts'
import { CoherenceService } from '../../../../node/sensing/coherence/service.ts'
import { compareSites } from '../../../../node/sensing/signals/compare.ts'
import { defaultSignal } from '../../../../node/sensing/signals/default-signal.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { makeNoise, type Curve } from '../../../helpers/sensing/replayed-grid.ts'
import { ConfiguredInput } from '../../../../node/sensing/signals/inputs/configured.ts'

const RATE_HZ = 400

/** Plays a wave to a node that expects 50 Hz, and returns the frequencies that it shows, and why it shows none. */
async function play(wave: Curve, block: number, seconds = 28) {
  const signal = { source: 'stdin', rate_hz: RATE_HZ, period_s: 0.02, block }
  const config = configSchema.parse({ signal, emissary: { tau_max: (50 * block) / RATE_HZ } })
  async function* write(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('value\n')
    for (let t = 0; t < seconds; t++)
      yield Buffer.from(Array.from({ length: RATE_HZ }, (_, k) => `${wave(t + k / RATE_HZ).toFixed(4)}\n`).join(''))
  }
  const ended = Promise.withResolvers()
  const log = { info() {}, warn() {}, error() {} }
  const coherence = new CoherenceService({ config, role: 'full', onAttached() {} })
  const node = {
    config,
    coherence,
    meshTime: undefined,
    log: { forComponent: () => log },
    events: { publish: (_type, event) => ended.resolve(event) },
  }
  const input = new ConfiguredInput(node as never)
  const { signal: own, take } = defaultSignal({ ...node, meshTime: { now: Date.now } } as never, input, () => undefined)
  input.start(take, write())
  expect(await ended.promise).to.include({ type: 'end' })
  const standing = coherence.standing()!
  const site = { ...own.series, peerId: 'a', name: 'a', isOwn: true, isStalled: false, standing }
  const { frequencyHz, sites } = compareSites('default', [site])
  const shown = [standing.frequencyHz, frequencyHz, sites[0]!.frequency?.hz]
  return [...shown.map((hz) => (hz ? Number(hz.toFixed(1)) : null)), sites[0]!.frequencyUnknown]
}

function makeWave(hz: number, noiseShare = 0.01): Curve {
  const noise = makeNoise(1)
  return (t) => Math.cos(2 * Math.PI * hz * t) + noiseShare * noise()
}

describe('the frequency of the signal default', () => {
  for (const [hz, block] of [
    [49.3, 400],
    [51.1, 400],
    [60.1, 40],
    [80, 8],
  ] as const)
    it(`is unknown at ${hz} Hz, which blocks of ${block} readings cannot tell from another`, async () => {
      expect(await play(makeWave(hz), block)).to.eql([null, null, null, 'outside-band'])
    })

  inFull.it('is kept within half a turn a block, also under noise, a trend and a stronger harmonic', async () => {
    const [wave, harmonic] = [makeWave(50), makeWave(100)]
    expect(await play(makeWave(49.6, 1), 400)).to.eql([49.6, 49.6, 49.6, undefined])
    expect(await play(makeWave(49.3), 8)).to.eql([49.3, 49.3, 49.3, undefined])
    expect(await play((t) => wave(t) + 3 * harmonic(t + 0.002) + 100 * t, 8)).to.eql([50, 50, 50, undefined])
  })

  it('is unknown if noise hides the whole turns of a slot', async () => {
    expect(await play(makeWave(49.4, 1), 8)).to.eql([null, null, null, 'noisy'])
  })

  it('shows no mean of aliases after the wave has returned', async () => {
    const [away, back] = [makeWave(49.3), makeWave(50.1)]
    expect((await play((t) => (t < 20 ? away(t) : back(t)), 400, 30)).slice(0, 2)).to.eql([null, 50.1])
  })
})
