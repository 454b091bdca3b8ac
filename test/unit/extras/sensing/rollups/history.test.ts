import { expect } from 'chai'
import { create } from '../../../../../node/extras/sensing/rollups/service.ts'
import { Rollups } from '../../../../../node/extras/sensing/rollups/store.ts'
import { Demand, recommendedReplicas, STEP_MS } from '../../../../../node/extras/ops/scale/demand.ts'
import { openDatabase } from '../../../../../node/base/storage/database.ts'
import { Stage } from '../../../../helpers/processes.ts'
import { steadyClock } from '../../../../../node/base/host/wall-clock.ts'

const DAY = 86_400_000
const START = 20_000 * DAY
const slice = async () => undefined

describe('the history that upkeep stores', () => {
  let stage: Stage
  let database
  before(async () => {
    stage = await Stage.open()
    database = await openDatabase(stage.path('data'), { onFatal: () => undefined })
  })
  after(async () => {
    await database.close()
    await stage.close()
  })

  it('has roll-ups that merge across runs, leave gaps, and keep hours longer than minutes', async () => {
    const rollups = new Rollups(database.sublevel('rollups'), 'node')
    const listed = (step) => Array.fromAsync(rollups.list(step, 0, 2 * START))
    rollups.take({ time: START, t: [1, 0] })
    await rollups.save(slice)
    rollups.take({ time: START + 1000, t: [0, 0.5] })
    rollups.take({ time: START + 180_000, t: [-1, 0] })
    await rollups.save(slice)
    expect(await listed('minute')).to.deep.equal([
      { from: START, count: 2, min: 0.25, mean: 0.625, max: 1, t: [0.5, 0.25] },
      { from: START + 180_000, count: 1, min: 1, mean: 1, max: 1, t: [-1, 0] },
    ])
    await rollups.prune((ms) => START + 31 * DAY - ms, slice)
    expect(await listed('minute')).to.deep.equal([])
    expect(await listed('hour')).to.deep.equal([
      { from: START, count: 3, min: 0.25, mean: 0.75, max: 1, t: [0, 0.5 / 3] },
    ])
    await rollups.prune((ms) => START + 732 * DAY - ms, slice)
    expect(await listed('hour')).to.deep.equal([])
  })

  it('has roll-ups of named signals, which a restart keeps and which expire', async () => {
    let now = START
    const node = {
      store: (name) => database.sublevel(name),
      clock: steadyClock(() => now),
      coherence: { feed: undefined },
    }
    const listed = (name) =>
      Array.fromAsync(new Rollups(node.store('rollups'), `signal/${name}`).list('hour', 0, 2 * START))
    const first = create(node)
    for (const value of [-4, NaN, 10]) first.provides.take('heat', START, { re: 0, im: 0, value })
    first.provides.take('heat-2', START, { re: 1, im: 0, value: 1, least: -7, greatest: 9 })
    await first.stop()
    expect((await listed('heat-2'))[0]).to.include({ min: -7, mean: 1, max: 9 })
    expect(await listed('heat')).to.eql([{ from: START, count: 2, min: -4, mean: 3, max: 10, t: [0, 0] }])
    const second = create(node)
    await second.start()
    now += 732 * DAY
    await second.tasks[0].run(undefined, slice)
    expect([await listed('heat'), await listed('heat-2')]).to.eql([[], []])
  })

  it('foresees a daily peak of requests, also after a restart', async () => {
    const before = new Demand(database.sublevel('scale'))
    const now = START + 5 * DAY + 97 * STEP_MS
    for (let time = START; time < now; time += STEP_MS) {
      const step = (time % DAY) / STEP_MS
      before.observe(time, step >= 100 && step < 120 ? 450 : 20)
    }
    await before.save(now)
    const demand = new Demand(database.sublevel('scale'))
    await demand.load()
    expect(demand.peak(now)).to.equal(20)
    await demand.forecast(now, slice)
    expect(recommendedReplicas(demand.peak(now), 100, 0)).to.equal(5)
  })

  it('recommends between one and ten replicas', () => {
    expect([0, 101, 1e6].map((peak) => recommendedReplicas(peak, 100, 0))).to.deep.equal([1, 2, 10])
    expect(recommendedReplicas(101, 100, 2)).to.equal(4)
  })
})
