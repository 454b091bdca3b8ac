import { mock } from 'node:test'
import { expect } from 'chai'
import { sharedPauseMs, Ticker } from '../../../../node/base/host/ticker.ts'

describe('ticker', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setInterval'] }))
  afterEach(() => mock.timers.reset())

  it('pauses when it is not needed, resumes when it is woken, and stays silent once stopped', () => {
    let ticks = 0
    const ticker = new Ticker(
      100,
      () => (ticks += 1),
      () => ticks < 2,
    )
    const after = (act: () => void): number => {
      act()
      for (let step = 0; step < 10; step++) mock.timers.tick(100)
      return ticks
    }
    expect(after(ticker.wake)).to.equal(0)
    expect(after(() => ticker.start())).to.equal(2)
    expect(after(ticker.wake)).to.equal(3)
    ticker.stop()
    expect(after(ticker.wake)).to.equal(3)
  })
})

describe('a shared pause', () => {
  it('ends at the nearest whole second, unless it is shorter than a second', () => {
    const pauses = [sharedPauseMs(1000, 5003), sharedPauseMs(2000, 5999), sharedPauseMs(250, 5003)]
    expect(pauses).to.deep.equal([997, 2001, 250])
  })
})
