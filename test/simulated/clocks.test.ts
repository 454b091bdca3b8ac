import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { eventually } from '../helpers/processes.ts'
import { ClockMesh } from '../helpers/sensing/clock-mesh.ts'

const HOUR_MS = 3_600_000
const ALL_IN_STEP = /^T_global +1\.00 +locked, with 3 of 3 voters in step/m
const ONE_MISSING = /^T_global +0\.67 +locked, with 2 of 3 voters in step/m

// All times in this file are virtual.
describe('the clocks of a household', function () {
  this.timeout(3_600_000)
  let mesh
  const readEpoch = async () => (await mesh.overview('nas')).signed.epoch
  before(async () => (mesh = await ClockMesh.found('desk')))
  after(() => mesh.stage.close())

  it('blame neither of two machines that differ', async () => {
    await mesh.join('nas', 'desk')
    await mesh.shows('nas', /^T_global +1\.00 +locked, with 2 of 2 voters/m)
    mesh.setClock('nas', 4000)
    const ties = [/^desk +0\.00 .*no majority says which is wrong/m, /^nas +0\.00 .*no majority says which is wrong/m]
    await mesh.shows('desk', /^T_global +0\.00 +not locked, with 0 of 2 voters/m, ...ties)
  })

  it('are told apart by a light node, which has no weight', async () => {
    await mesh.join('phone', 'desk', '--role', 'light')
    const rows = [/^desk +1\.00/m, /^nas +0\.00 .*set its clock/m, /^phone +1\.00 .*in step, but not counted/m]
    await mesh.shows('phone', /^T_sync +1\.00/m, /^T_global +0\.50 +not locked, with 1 of 2 voters/m, ...rows)
    mesh.setClock('nas', 0)
    await mesh.join('attic', 'desk')
    await mesh.shows('phone', ALL_IN_STEP)
  })

  it('are shown by a witness and a relay, and by a query', async () => {
    for (const role of ['witness', 'relay']) {
      await mesh.join(role, 'desk', '--role', role)
      await mesh.shows(role, /^T_sync +- +this node is not compared/m, ALL_IN_STEP, /^attic +1\.00/m)
    }
    const columns = 't_sync,step,t_global,locked,in-step,made-from'
    const answers = await mesh.did('desk', 'query', 'coherence', '--all', '--columns', columns)
    expect(answers).to.match(/^phone +1\.00 +in-step +1\.00 +yes +3 of 3 voters +clocks$/m)
    expect(answers).to.match(/^witness +- +none +1\.00 +yes +3 of 3 voters +clocks$/m)
    for (const role of ['witness', 'relay']) await mesh.stop(role)
  })

  it('start no epoch for jitter, or for a laptop that goes to sleep', async () => {
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.shows('nas', /^laptop +1\.00 .*not counted/m)
    await delay(30_000)
    const [before, since] = [await readEpoch(), Date.now()]
    mesh.setClock('attic', 40)
    await mesh.stop('laptop')
    await mesh.shows('nas', ALL_IN_STEP, /^laptop +- .*asleep or away/m)
    await delay(100_000 - (Date.now() - since))
    // The idle epoch may fall into this time.
    expect(await readEpoch()).to.be.at.most(before + 1)
  })

  for (const sign of ['+', '-'])
    it(`name a clock that is ${sign}1 h off, whose gossip may be dropped`, async () => {
      mesh.setClock('attic', Number(`${sign}${HOUR_MS}`))
      await mesh.shows(
        'nas',
        ONE_MISSING,
        new RegExp(`^attic +0\\.00 +\\${sign}(1\\.0 h|60\\.0 min) +out of step`, 'm'),
      )
      mesh.setClock('attic', 0)
      await mesh.shows('nas', ALL_IN_STEP)
    })

  it('name the only validator if its clock is the wrong one, in every view', async () => {
    mesh.setClock('desk', 4000)
    await mesh.shows('nas', ONE_MISSING, /^desk +0\.00 +\+4\.0 s +out of step: set its clock/m, /^nas +1\.00/m)
    expect(await mesh.did('nas', 'epoch', 'show')).to.match(/^desk +0\.00 +out of step$/m)
    expect(await mesh.did('nas', 'memory', 'snapshot', '-l')).to.match(
      /0\.67 of the clocks.*desk is out of step[^]*kairos epoch show \d+/,
    )
    expect(await mesh.did('nas', 'journal', 'ls', '--from', '5m', '--kind', 'event', '--json')).to.include('"clocks"')
    const metrics = await mesh.metrics('nas')
    expect(metrics)
      .to.match(/^kairos_clocks_global_ratio 0\.66/m)
      .and.match(/^kairos_clocks_out_of_step_count 1$/m)
    expect(await mesh.metrics('desk')).to.match(/^kairos_clocks_offset_seconds (4|3\.9)/m)
  })

  it('are not signed without the validator, and the screen names it', async () => {
    await mesh.stop('desk', 'SIGKILL')
    for (const name of ['nas', 'phone'])
      await mesh.shows(name, /^T_global +- +not signed, because the chain waits for desk$/m)
    mesh.setClock('desk', 0)
    await mesh.run('desk')
    await eventually(
      'the clocks are signed again',
      async () => (await mesh.overview('nas')).signed?.tGlobal === 1,
      300_000,
    )
  })
})
