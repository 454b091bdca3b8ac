import { mock } from 'node:test'
import { expect } from 'chai'
import { setLongTimeout } from '../../../protocols/shared/pause.ts'

describe('a timer beyond 24.8 days', () => {
  it('fires at its time, and can be cancelled until then', () => {
    const fired = []
    const limitMs = 2 ** 31 - 1
    mock.timers.enable({ apis: ['setTimeout'] })
    try {
      const [, cancel] = ['kept', 'cancelled'].map((name) => setLongTimeout(() => fired.push(name), 2 * limitMs + 10))
      for (const ms of [limitMs, limitMs, 9]) mock.timers.tick(ms)
      expect(fired).to.deep.equal([])
      cancel()
      mock.timers.tick(1)
      expect(fired).to.deep.equal(['kept'])
    } finally {
      mock.timers.reset()
    }
  })
})
