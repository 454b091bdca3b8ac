import { expect } from 'chai'
import { ClockMesh } from '../../helpers/sensing/clock-mesh.ts'
import { document } from '../../helpers/processes.ts'

const ALL_IN_STEP = /^T_global {2}1\.00 {2}locked, with 3 of 3 voters in step; signed in epoch \d+$/m
const ONE_MISSING = /^T_global {2}0\.67 {2}locked, with 2 of 3 voters in step; signed in epoch \d+$/m

// The other roles, sleepers, several operators and more wrong clocks are tried in virtual time (test/simulated/clocks.test.ts).
describe('the clocks of three machines without a sensor', function () {
  this.timeout(300_000)
  let mesh
  before(async () => (mesh = await ClockMesh.found('desk')))
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.stage.close())

  it('have a signed T_global of 1 with no configuration', async () => {
    await mesh.shows('desk', /^T_sync +- {2}this node is not compared: no other machine is running$/m)
    await mesh.join('nas', 'desk')
    await mesh.join('attic', 'desk')
    for (const name of ['desk', 'nas', 'attic'])
      await mesh.shows(
        name,
        /^Comparing the machines’ clocks/,
        /^T_sync {4}1\.00 {2}this node is in step$/m,
        ALL_IN_STEP,
      )
  })

  it('do not lock anything that a program reads about signals', async () => {
    const { global, reports } = await document<any>(mesh.stage.path('desk'), 'coherence')
    expect(global).to.equal(null)
    expect(reports).to.deep.equal([])
  })

  it('name the machine that is four seconds ahead, also to a stranger who has only the epoch', async () => {
    mesh.setClock('attic', 4000)
    const advice = /^attic +0\.00 +\+4\.0 s {2}out of step: set its clock, or turn on NTP$/m
    for (const name of ['attic', 'nas']) await mesh.shows(name, ONE_MISSING, advice)
    const { signed } = await mesh.overview('nas')
    const file = mesh.stage.path('epoch.car')
    await mesh.did('nas', 'epoch', 'export', String(signed.epoch), '--output', file)
    const { meshId } = await mesh.stage.json('nas', ['id'])
    const verdict = await mesh.did('stranger', 'epoch', 'verify', file, '--genesis', meshId)
    expect(verdict).to.match(/T_global: +0\.67 of the clocks, locked, with 2 of 3 voters in step; \S+ is out of step/)
  })

  it('count a dead machine as 0, and count it again when it returns with the right time', async () => {
    await mesh.stop('attic', 'SIGKILL')
    await mesh.shows('nas', ONE_MISSING, /^attic +0\.00 +- {2}silent: it is off, or out of reach$/m)
    mesh.setClock('attic', 0)
    await mesh.run('attic')
    await mesh.shows('desk', ALL_IN_STEP)
  })

  it('name the validator while its clock is an hour behind', async () => {
    mesh.setClock('desk', -3_600_000)
    await mesh.shows('attic', ONE_MISSING, /^desk +0\.00 +-.* out of step: set its clock/m)
    mesh.setClock('desk', 0)
    await mesh.shows('attic', ALL_IN_STEP)
  })
})
