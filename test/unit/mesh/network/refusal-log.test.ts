import { expect } from 'chai'
import { Refusals } from '../../../../node/mesh/network/peers/refusals.ts'

describe('the refusals of a node', () => {
  let warnings: object[]
  let events: object[]
  let refusals: Refusals
  beforeEach(() => {
    warnings = []
    events = []
    refusals = new Refusals({
      metrics: { counter: () => ({ inc() {} }) },
      events: { publish: (_type, data) => events.push(data) },
      log: { info() {}, warn: (_text, fields) => warnings.push(fields) },
    } as never)
  })

  it('give one warning for a burst of its own failures, and none for a peer’s fault', () => {
    for (const code of ['E_TICKET_USED', 'E_ADMISSION_UNAVAILABLE'])
      for (let peer = 0; peer < 100; peer++) refusals.add({ peerId: String(peer), code, side: 'local', message: 'no' })
    expect(warnings).to.deep.equal([{ peerId: '0', code: 'E_ADMISSION_UNAVAILABLE', reason: 'no' }])
  })

  it('name the cause in the log, but not in the event', () => {
    const refusal = { code: 'E_ADMISSION_UNAVAILABLE', side: 'local', message: 'no' } as const
    refusals.add({ ...refusal, cause: '/secret/path is full' })
    expect(warnings[0]).to.include({ reason: '/secret/path is full' })
    expect(events).to.deep.equal([refusal])
  })
})
