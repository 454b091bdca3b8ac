import { expect } from 'chai'
import { findingsOf } from '../../../../node/sensing/signals/health.ts'
import { Learned } from '../../../../node/sensing/signals/learned.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'

describe('a signal without readings', () => {
  function stalledAt(seconds: number, { isNew = true, values = [], slotS = undefined } = {}): boolean {
    let ms = 0
    const meshTime = { now: () => ms, fromHost: (time) => time, boundMs: () => 0 }
    const signal = new NamedSignal(
      { name: 'heat', level: true, slotS },
      { meshTime, now: () => ms, onSlot() {}, isNew },
    )
    signal.take({ values, times: [] })
    ms = 1000 * seconds
    return signal.isStalled
  }

  it('waits five minutes for its sensor if it was just added', () => {
    expect([stalledAt(4), stalledAt(299), stalledAt(301)]).to.deep.equal([false, false, true])
  })

  it('names a field that its messages lack, which is a warning only once it has stalled', () => {
    let ms = 0
    const meshTime = { now: () => ms, fromHost: (time) => time, boundMs: () => 0 }
    const init = { meshTime, now: () => ms, onSlot() {}, isNew: true }
    const signal = new NamedSignal({ name: 'meter', level: true, field: 'power', slotS: 1 }, init)
    const finding = () => {
      const sites = [{ peerId: 'self', state: signal.isStalled ? 'stalled' : 'running' }]
      const [{ message, remedy }] = findingsOf([{ name: 'meter', input: signal.input, sites }], 'self')
      return [message.includes('no field "power"'), remedy !== undefined]
    }
    signal.noteSkipped()
    expect(finding()).to.deep.equal([true, false])
    signal.take({ values: [1], times: [] })
    signal.noteSkipped()
    expect(finding()).to.deep.equal([false, false])
    ms = 4000
    expect(finding()).to.deep.equal([true, true])
  })

  it('stalls after three slots of a given length once it has had a reading, and after a restart', () => {
    expect([stalledAt(4, { values: [1], slotS: 1 }), stalledAt(4, { isNew: false })]).to.deep.equal([true, true])
  })
})

describe('a loss at the broker', () => {
  it('is a warning for a day, also beside another problem', () => {
    const input = { problem: 'bad', gaps: [{ cause: 'session', fromMs: 0, toMs: 1, noticedMs: 1 }] }
    const signals = [{ name: 'heat', input, sites: [{ peerId: 'self', state: 'stalled' }] }]
    expect(findingsOf(signals, 'self', 2)[1].message).to.contain('lost the session')
    expect(findingsOf(signals, 'self', 9e7)).to.have.length(1)
  })
})

describe('a slow sensor of a level', () => {
  let ms = 0
  const meshTime = { now: () => ms, fromHost: (time) => time, boundMs: () => 0 }
  const started = (facts?) =>
    new NamedSignal(
      { name: 'heat', level: true },
      { meshTime, now: () => ms, onSlot() {}, learned: new Learned(facts) },
    )
  /** Sends a reading, and tells whether the signal has stalled so much later. */
  function stallsAfter(signal: NamedSignal, seconds: number): boolean {
    signal.take({ values: [1], times: [] })
    ms += 1000 * seconds
    return signal.isStalled
  }

  it('stalls only when it has missed three readings, also after a restart', () => {
    const signal = started()
    expect([0.01, 600, 600, 0.01, 0.01, 1700].map((seconds) => stallsAfter(signal, seconds))).to.not.include(true)
    const restarted = started(signal.learned.facts)
    ms += 200_000
    expect([signal.isStalled, restarted.isStalled]).to.deep.equal([true, false])
  })

  it('is not mistaken for a quick one that was away for a while', () => {
    const signal = started()
    for (const seconds of [1, 1, 3600, ...Array(17).fill(1)]) stallsAfter(signal, seconds)
    expect(stallsAfter(signal, 4)).to.equal(true)
  })
})
