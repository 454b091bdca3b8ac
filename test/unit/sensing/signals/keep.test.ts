import { expect } from 'chai'
import { ReadingWriter } from '../../../../node/sensing/signals/keep.ts'
import { parseLines } from '../../../../node/sensing/signals/inputs/selection.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'

const START_MS = 1.8e12

function keptSignal(given: object) {
  const [settings, clock, timesUs] = [{ name: 'kept', keepS: 60, level: true, ...given }, { ms: 0, hostMs: 0 }, []]
  const meshTime = { now: () => START_MS + clock.ms, boundMs: () => 0, fromHost: (ms) => ms - clock.hostMs }
  const signal = new NamedSignal(settings, { meshTime, now: () => clock.ms, onSlot() {} })
  signal.readingWriter = new ReadingWriter({ add: (timeUs) => timesUs.push(timeUs) }, settings)
  return { signal, clock, timesUs }
}

describe('the times of kept readings', () => {
  it('are exact to the microsecond, and do not follow the offset of mesh time', () => {
    const { signal, clock, timesUs } = keptSignal({ push: true })
    const sent = Array.from({ length: 5000 }, (_, k) => 1000 * START_MS - 1 - k * 7_777_777_777)
    const batch = parseLines(sent.map((timeUs) => `m v=1 ${timeUs}000`).join('\n'), {}, 'ns')
    expect(signal.take(batch)).to.deep.equal({ accepted: 5000, dropped: 0 })
    clock.hostMs = 12.3
    signal.take(batch)
    expect(timesUs).to.deep.equal([...sent, ...sent])
  })

  it('are given to every sample of a counted stream, also before it has settled', () => {
    const { signal, clock, timesUs } = keptSignal({ serial: '/dev/ttyUSB0', rateHz: 100 })
    for (clock.ms = 100; clock.ms <= 5000; clock.ms += 100) signal.take({ values: Array(10).fill(1), times: [] })
    expect(timesUs).to.have.length(500)
    for (const [k, timeUs] of timesUs.entries()) expect(timeUs - 1000 * START_MS).to.be.closeTo(10_000 * (k + 1), 100)
  })

  it('may lie in the future only if the sender cannot be told', () => {
    const batch = { values: [1, 2], times: [START_MS / 1000 + 3600, 1e12] }
    expect(keptSignal({ push: true }).signal.take(batch)).to.deep.equal({ accepted: 0, dropped: 2 })
    expect(keptSignal({ mqtt: 'mqtt://localhost/t' }).signal.take(batch)).to.deep.equal({ accepted: 1, dropped: 1 })
  })
})
