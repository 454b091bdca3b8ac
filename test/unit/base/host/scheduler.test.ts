import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import { Scheduler } from '../../../../node/base/host/scheduler.ts'
import { create } from '../../../../node/ops/tasks/checks.ts'
import { createMetrics } from '../../../../node/base/telemetry/metrics.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('the scheduler', () => {
  let now: number
  let scheduled
  const open = (task, options = {}) => {
    now = 0
    const scheduler = new Scheduler({ debug: () => undefined }, { now: () => now, ...options })
    scheduled = scheduler.schedule([{ name: 't', everyMs: 10_000, delayMs: 10_000, run: () => undefined, ...task }])
    return scheduler
  }
  afterEach(() => scheduled.stop())

  it('backs off after failures, and returns to its pace after a success', async () => {
    let fails = true
    const scheduler = open({ run: () => (fails ? Promise.reject(new Error('no disk')) : undefined) })
    const pauses = []
    for (let run = 0; run < 6; run++) pauses.push((await scheduler.runNow('t')).nextAt)
    expect(pauses).to.deep.equal([10_000, 20_000, 40_000, 80_000, 80_000, 80_000])
    expect(scheduler.states()[0].last.error).to.equal('no disk')
    fails = false
    expect(await scheduler.runNow('t')).to.include({ failures: 0, runs: 7, nextAt: 10_000 })
  })

  it('gives doctor a finding for a task that has not succeeded for too long', async () => {
    let fails = true
    const scheduler = open({ run: () => (fails ? Promise.reject(new Error('no disk')) : undefined) })
    const { checks } = create({ scheduler, metrics: createMetrics() })
    await scheduler.runNow('t')
    expect(checks()).to.deep.equal([])
    now = 311_000
    expect(checks()[0].message).to.equal('the task "t" is overdue; its last run failed: no disk')
    fails = false
    await scheduler.runNow('t')
    expect(checks()).to.deep.equal([])
  })

  it('never runs a task twice at once', async () => {
    const { promise, resolve } = Promise.withResolvers()
    const scheduler = open({ run: () => promise })
    const both = Promise.all([scheduler.runNow('t'), scheduler.runNow('t')])
    expect(scheduler.states()[0].phase).to.equal('running')
    resolve()
    expect((await both).map(({ runs }) => runs)).to.deep.equal([1, 1])
  })

  it('puts tasks on one tick in low power, except punctual ones', async () => {
    const scheduler = open({}, { tickMs: 60_000 })
    const punctual = scheduler.schedule([{ name: 'p', everyMs: 10_000, delayMs: 10_000, isPunctual: true, run() {} }])
    expect(scheduler.states().map(({ nextAt }) => nextAt)).to.deep.equal([60_000, 10_000])
    now = 60_020
    expect((await scheduler.runNow('t')).nextAt).to.equal(120_000)
    await punctual.stop()
  })

  inFull.it('wakes once for tasks that are due together, although they began apart', async () => {
    const scheduler = open({ everyMs: 1000, delayMs: 1000 }, { gridMs: 1000 })
    const ran = []
    now = 730
    const quick = ['a', 'b'].map((name) =>
      scheduler.schedule([{ name, everyMs: 250, delayMs: 250, run: () => ran.push(name) }]),
    )
    expect(scheduler.states().map(({ nextAt }) => nextAt)).to.deep.equal([1000, 1000, 1000])
    await quick[0].stop()
    await eventually('they run', () => ran.length > 0)
    expect(ran).not.to.include('a')
    await quick[1].stop()
  })

  describe('with heavy work', () => {
    const busyUntil = async (isDone) => {
      while (!isDone()) await setImmediate()
    }

    inFull.it('waits while the event loop is busy, and runs when it is idle', async () => {
      const scheduler = open({ delayMs: 0, idleWithinMs: 600_000 })
      await busyUntil(() => scheduler.states()[0].phase !== 'scheduled')
      const end = performance.now() + 350
      await busyUntil(() => performance.now() > end)
      expect(scheduler.states()[0]).to.include({ phase: 'waiting', runs: 0 })
      await eventually('it runs', () => scheduler.states()[0].runs === 1)
    })

    it('runs in slices after its deadline, however busy the node is', async () => {
      let [turns, turnsDuringRun] = [0, 0]
      async function run(_signal, slice) {
        const [before, end] = [turns, performance.now() + 50]
        while (performance.now() < end) await slice()
        // If the process was paused for the whole time, no call above has seen a slice end.
        await slice()
        turnsDuringRun = turns - before
      }
      const scheduler = open({ delayMs: 0, idleWithinMs: 50, run })
      await busyUntil(() => ++turns > 0 && scheduler.states()[0].runs === 1)
      expect(turnsDuringRun).to.be.above(0)
    })
  })
})
