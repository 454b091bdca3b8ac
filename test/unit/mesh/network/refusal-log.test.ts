import { expect } from 'chai'
import { Refusals } from '../../../../node/mesh/network/peers/refusals.ts'

describe('the log of refusals', () => {
  it('warns once about a burst of this node’s own failures, and never about a peer’s fault', () => {
    const warned: string[] = []
    const refusals = new Refusals({
      metrics: { counter: () => ({ inc() {} }) },
      events: { publish() {} },
      log: { debug() {}, warn: (_text, { code }) => warned.push(code) },
    } as never)
    for (const code of ['E_TICKET_USED', 'E_ADMISSION_UNAVAILABLE'])
      for (let peer = 0; peer < 100; peer++) refusals.add({ peerId: String(peer), code, side: 'local', message: '' })
    expect(warned).to.deep.equal(['E_ADMISSION_UNAVAILABLE'])
  })
})
