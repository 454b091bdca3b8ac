import { expect } from 'chai'
import { DirectSummaries } from '../../../../node/mesh/chain/reports/direct-summaries.ts'
import { SummarySender } from '../../../../node/sensing/coherence/summaries/sender.ts'
import { TestMesh } from '../../consensus/chain/mesh.ts'

describe('the routes of a summary', () => {
  function sending({ epochMs = 1, isConnected = true }) {
    const { state } = new TestMesh({ a: 1, b: 1, c: 1 })
    const sent: string[] = []
    const timers = new Map<() => void, number>()
    let now = 0
    const direct = new DirectSummaries({
      self: state.validators[0]!.key,
      state: () => ({ ...state, policy: { ...state.policy, epochMs } }),
      isConnected: () => isConnected,
      send: (_height, [number], to) => sent.push(`${number} to ${to.length}`),
    })
    const sender = new SummarySender({
      clock: { now: () => now, after: (ms, run) => (timers.set(run, now + ms), () => void timers.delete(run)) },
      sendDirectly: (envelope) => direct.send(envelope),
      gossip: ([number]) => sent.push(`${number} gossiped`),
    })
    for (const number of [1, 2, 3]) sender.send(Uint8Array.of(number), 5000)
    const passTo = (ms: number): void => {
      now = ms
      for (const [run, at] of timers) if (at <= now) run()
    }
    return { sent, sender, passTo }
  }

  it('a fast chain sends summaries to the validators, and gossips the newest after a second', () => {
    const { sent, passTo } = sending({})
    passTo(999)
    expect(sent).to.deep.equal(['1 gossiped', '2 to 2', '3 to 2'])
    passTo(1000)
    passTo(5000)
    expect(sent.slice(3)).to.deep.equal(['3 gossiped'])
  })

  it('every summary is gossiped in a slow chain, and while a validator is not connected', () => {
    for (const options of [{ epochMs: 1000 }, { isConnected: false }])
      expect(sending(options).sent).to.deep.equal(['1 gossiped', '2 gossiped', '3 gossiped'])
  })

  it('nothing is gossiped after the stop', () => {
    const { sent, sender, passTo } = sending({})
    sender.stop()
    passTo(1000)
    expect(sent).to.have.lengthOf(3)
  })
})
