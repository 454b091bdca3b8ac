import { mock } from 'node:test'
import { expect } from 'chai'
import { Scheduler } from '../../../../node/base/host/scheduler.ts'
import { ticker } from '../../../../node/base/host/task.ts'

describe('a task that rests', () => {
  let now = 0
  const scheduler = new Scheduler({ debug: () => undefined }, { now: () => now })
  beforeEach(() => mock.timers.enable({ apis: ['setTimeout'] }))
  afterEach(() => mock.timers.reset())

  it('rests when it is not needed, resumes on request, and stays silent once stopped', () => {
    let runs = 0
    const task = ticker(
      { scheduler },
      'look',
      100,
      () => (runs += 1),
      () => runs < 2,
    )
    const after = (act: () => unknown): number => {
      act()
      for (let step = 0; step < 10; step++) mock.timers.tick(100)
      return runs
    }
    expect(after(() => task.resume())).to.equal(0)
    expect(after(() => task.start())).to.equal(2)
    now += 86_400_000
    expect(scheduler.states()[0]).to.include({ name: 'look', phase: 'waiting', isOverdue: false })
    expect(after(() => task.resume())).to.equal(3)
    void task.stop()
    expect(after(() => task.wake())).to.equal(3)
    expect(scheduler.states()).to.deep.equal([])
  })

  it('runs once more, and not twice at once, if it is woken during a run', async () => {
    const ends: (() => void)[] = []
    const task = ticker(
      { scheduler },
      'plan',
      100,
      () => new Promise<void>((end) => ends.push(end)),
      () => false,
    )
    task.start()
    for (const count of [1, 2]) {
      mock.timers.tick(100)
      if (count === 1) for (let times = 0; times < 3; times++) task.wake()
      mock.timers.tick(100)
      expect(ends).to.have.length(count)
      ends.at(-1)!()
      await new Promise(setImmediate)
    }
    expect(task.state).to.include({ phase: 'waiting', runs: 2 })
    await task.stop()
  })
})
