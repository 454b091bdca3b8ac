import { expect } from 'chai'
import { configSchema } from '../../../../node/app/start/configuration.ts'
import { Resumption } from '../../../../node/sensing/coherence/resumption.ts'
import { SavedState } from '../../../../node/sensing/coherence/saved-state.ts'
import { CoherenceService } from '../../../../node/sensing/coherence/service.ts'

const DAY_S = 86_400
const START_S = 20_000 * DAY_S
const FEED = { name: 'tide', identity: 'tide', omega: 0, step: DAY_S, pauseS: DAY_S }
const WINDOWS = { emissary: 50 * DAY_S, master: 100 * DAY_S }

describe('the transducers of a daily rhythm after a restart', () => {
  let stored, nowS
  const store = {
    get: async () => stored,
    put: async (_, bytes) => void (stored = bytes),
    del: async () => void (stored = undefined),
  }
  beforeEach(() => (stored = undefined))

  async function start(feed = {}, role = 'full') {
    const resumption = new Resumption(new SavedState(store, 'sums', console), () => 1000 * nowS)
    const coherence = new CoherenceService({ config: configSchema.parse({}), role, resumption, onAttached() {} })
    await coherence.start()
    coherence.attach({ ...FEED, windows: WINDOWS, ...feed })
    return coherence
  }
  function hear(coherence, from, to, { originS = START_S, today = to } = {}) {
    nowS = START_S + today * DAY_S
    const days = Array.from({ length: to - from }, (_, k) => from + k)
    coherence.advance(days.map((day) => ({ time: originS + day * DAY_S, re: 1, im: 0, valid: true })))
    return coherence
  }
  const firstRun = async (options) => hear(await start(), 0, 120, options).stop()

  for (const role of ['full', 'light'])
    for (const pause of [0, 10])
      it(`have the values of a ${role} node that ran through a gap of ${pause} days`, async () => {
        await hear(await start({}, role), 0, 120).stop()
        const restarted = hear(await start({}, role), 120 + pause, 121 + pause)
        const steady = hear(hear(await start({ identity: undefined }, role), 0, 120), 120 + pause, 121 + pause)
        expect(restarted.document()).to.deep.equal(steady.document())
        expect(restarted.engine.own.collapsed).to.equal(pause === 0)
      })

  it('report nothing until a new sample arrives, also if old ones are delivered again', async () => {
    await firstRun()
    await (await start()).stop()
    const coherence = hear(await start(), 119, 120)
    expect([coherence.isLive, coherence.document().master]).to.deep.equal([false, null])
    expect(hear(coherence, 119, 121).document().master.collapsed).to.equal(true)
  })

  it('decay by the time of day if the signal’s own clock stood still meanwhile', async () => {
    await firstRun({ originS: 0 })
    const { master } = hear(await start(), 120, 121, { originS: 0, today: 150 }).document()
    expect(master.magnitudeSquared).to.be.within(0.05, 0.2)
  })

  const isAtZero = (coherence) => coherence.document().master.magnitudeSquared < 0.01
  it('start from zero for another signal, and for one whose times begin again', async () => {
    await firstRun()
    expect(isAtZero(hear(await start({ identity: 'other' }), 120, 121))).to.equal(true)
    await firstRun({ originS: 0 })
    expect(isAtZero(hear(await start(), 0, 1, { originS: 0, today: 121 }))).to.equal(true)
  })

  it('start from zero after the signal was removed, and from a state that they cannot read', async () => {
    await firstRun()
    const removed = await start()
    removed.detach()
    await removed.stop()
    expect(stored).to.equal(undefined)
    stored = Uint8Array.of(1, 2, 3)
    expect(isAtZero(hear(await start(), 120, 121))).to.equal(true)
  })
})
