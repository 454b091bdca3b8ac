import { expect } from 'chai'
import { configSchema } from '../../../../node/app/start/configuration.ts'
import { createHistory, type OwnLockChange } from '../../../../node/sensing/coherence/history.ts'
import { LockChanges } from '../../../../node/sensing/coherence/lock-changes.ts'
import { CoherenceService } from '../../../../node/sensing/coherence/service.ts'

describe('the changes of a lock', () => {
  for (const role of ['full', 'light'] as const)
    it(`are all published on a ${role} node, also if they begin and end within one batch`, () => {
      const config = configSchema.parse({})
      const coherence = new CoherenceService({ config, role, onAttached: () => undefined } as never)
      const changes: OwnLockChange[] = []
      const events = { publish: (_: string, data: OwnLockChange) => changes.push(data) }
      createHistory({ config, coherence, events } as never)
      coherence.attach({ name: 'mains', omega: 0, step: 0.02, pauseS: 1, windows: { emissary: 1, master: 30 } })
      const isCut = (k: number): boolean => k >= 2000 && k % 500 < 10
      coherence.advance(Array.from({ length: 4500 }, (_, k) => ({ time: k * 0.02, re: 1, im: 0, valid: !isCut(k) })))
      const losses = changes.filter(({ collapsed }) => !collapsed)
      expect(losses.map(({ sampleTime }) => Math.floor(sampleTime! / 200) / 5)).to.deep.equal([40, 50, 60, 70, 80])
      expect(changes).to.have.length(11)
      coherence.detach()
      expect(changes.at(-1)).to.include({ collapsed: false, signal: 'mains', magnitudeSquared: null })
    })

  it('are counted beyond their allowance, and the last state is published later', () => {
    const changes = new LockChanges()
    const published = Array.from({ length: 1001 }, (_, k) => changes.note(k % 2 === 0, 0)).filter(Boolean)
    expect(published).to.have.length(200)
    expect(changes.note(true, 1000)).to.deep.equal({ skipped: 800 })
    expect(changes.note(true, 2000)).to.equal(undefined)
  })
})
