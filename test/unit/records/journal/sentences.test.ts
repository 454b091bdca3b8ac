import { expect } from 'chai'
import { describeEntry } from '../../../../node/records/journal/sentences.ts'

describe('the sentence of a journal entry', () => {
  const told = (type: string, data: object, kind = 'event') => describeEntry({ index: 0, time: '', kind, type, data })

  it('words each change of an alert', () => {
    for (const change of ['pending', 'firing', 'resolved', 'cleared'])
      expect(told('alert', { id: 'stalled/mains', change, text: 'no readings' })).to.match(
        /^An? .*alert.*: no readings$/,
      )
  })

  it('words the events that have only codes', () => {
    expect(told('pin', { change: 'moved', reason: 'below_min' })).to.equal(
      'The cell began to copy pins that had too few copies',
    )
    expect(told('signal', { type: 'failed', error: { message: 'no port' } })).to.equal('The signal failed: no port')
  })

  it('says who made a call, and whether it failed', () => {
    const call = (outcome: string) => told('/api/v1/pins/add', { caller: 'owner', subject: 'notes', outcome }, 'call')
    expect(call('ok')).to.equal('Pinning content (notes), by owner')
    expect(call('E_NO_QUORUM')).to.equal('Pinning content (notes), by owner, failed with E_NO_QUORUM')
  })

  it('gives T_sync and T_global as the other screens do, and not their squares', () => {
    const data = { magnitudeSquared: 1, mesh: { magnitudeSquared: 0.5625 } }
    expect(told('phase', data, 'phase')).to.equal('The sensors had T_sync 1.00 and T_global 0.75')
  })

  it('keeps all values of an event that it does not know, whatever its type is called', () => {
    expect(told('constructor', { size: 3, by: ['a'] })).to.equal(
      'The node noted the event “constructor” (size 3, by ["a"])',
    )
  })
})
