import { expect } from 'chai'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/index.ts'
import { listEvents } from '../../../../node/sensing/signals/events/list.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'
import { Excursions } from '../../../../node/sensing/signals/reference/excursions.ts'
import { START_S } from '../../../helpers/sensing/signal-sites.ts'

function createSite(settings: object) {
  const [clock, alarms] = [{ nowS: 0 }, [] as object[]]
  const note = (alarm: object) => alarms.push(alarm)
  const excursions = new Excursions({ nominalHz: 50, chain: () => ({ bandPpm: 1000, height: 1 }), note })
  const signal: NamedSignal = new NamedSignal(
    { name: 'x', push: true, rhythmHz: 50, ...settings },
    {
      meshTime: { now: () => 1000 * (START_S + clock.nowS), boundMs: () => 0 } as never,
      now: () => 1000 * clock.nowS,
      onSlot: (_, finding) => excursions.take(signal.series, finding!),
      onDisturbance: note,
    },
  )
  return { signal, clock, alarms }
}

describe('what a site must not claim', () => {
  for (const seed of [7, 11, 19, 24])
    it(`a calm sound card on a busy machine has no disturbance and no event, seed ${seed}`, () => {
      const [{ signal, clock, alarms }, random] = [createSite({ rateHz: 400 }), mulberry32(seed)]
      for (let sent = 0; clock.nowS < 60;) {
        const length = Math.floor(400 * (clock.nowS += 0.05)) - sent
        const values = Array.from({ length }, () => Math.cos((2 * Math.PI * 50.01 * sent++) / 400))
        clock.nowS += (random() < 0.02 ? 4 : clock.nowS < seed ? 0.8 : 0.2) * random()
        signal.take({ values, times: [] })
      }
      expect(signal.series.slots.size).to.be.above(0)
      expect(JSON.stringify(alarms)).to.eql('[]')
    })

  it('a dead line has no phase, although its PMU goes on sending one', () => {
    const { signal, clock } = createSite({ phases: true, times: 'utc' })
    const times = Array.from({ length: 250 }, (_, k) => START_S + k / 25)
    clock.nowS = 10
    signal.take({ times, values: times.map(() => 1), magnitudes: times.map((_, k) => (k < 125 ? 325 : 0.2)) })
    expect(signal.series.newest).to.include({ re: 0, im: 0, value: 0 })
  })

  it('an epoch that was pruned, or replaced after a rewind, is marked in the list of events', async () => {
    const listed = [3, 2, 1].map((height) => ({ height, timeMs: height, signal: 'x', event: { startMs: 0 } }))
    const node = {
      signedEvents: { list: () => listed, findCoverage: () => listed[2] },
      siteEvents: { list: () => [] },
      chain: { state: { policy: {} }, findHeader: (height: number) => (height > 1 ? { time: 2 } : undefined) },
    }
    const { events, completeSince } = await listEvents(node as never, { name: 'x', limit: 9 }, [])
    expect([...events.map(({ isPruned }) => isPruned), completeSince?.height]).to.eql([true, undefined, true, 1])
  })
})
