import { expect } from 'chai'
import { findingsOf } from '../../../../node/sensing/signals/health.ts'
import { NamedSignal } from '../../../../node/sensing/signals/own-signal.ts'

describe('a signal without readings', () => {
  function stalledAt(seconds: number, { isNew = true, values = [] } = {}): boolean {
    let ms = 0
    const meshTime = { now: () => ms, fromHost: (time) => time, boundMs: () => 0 }
    const signal = new NamedSignal({ name: 'heat', level: true }, { meshTime, now: () => ms, onSlot() {}, isNew })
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
    const signal = new NamedSignal({ name: 'meter', level: true, field: 'power' }, init)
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

  it('stalls after three slots once it has had a reading, and after a restart', () => {
    expect([stalledAt(4, { values: [1] }), stalledAt(4, { isNew: false })]).to.deep.equal([true, true])
  })
})
