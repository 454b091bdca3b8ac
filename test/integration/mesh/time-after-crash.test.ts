import { expect } from 'chai'
import { clockOff } from '../../helpers/cell/cell-faults.ts'
import { document, Stage } from '../../helpers/processes.ts'
import { callApi, pushLines } from '../../helpers/sensing/kept-readings.ts'

describe('a node with a signal, after a crash', function () {
  this.bail(true)
  let stage, node
  const time = () => stage.json('one', ['time'])
  const restart = async (env = {}) => {
    await node.stop('SIGKILL')
    node = await stage.runApart('one', [], { env })
  }

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    node = await stage.runApart('one')
    await stage.did('one', ['signal', 'add', 'heat', '--push', '--level', '--keep', '1d'])
  })
  after(() => stage.close())

  it('resumes from its clock instead of the ceiling, and still has the head that it signed', async () => {
    const [before, head] = [await time(), await stage.json('one', ['journal', 'head'])]
    await restart()
    expect((await pushLines(stage, 'one', 'heat', [[1000 * Date.now(), 1]])).status).to.equal(204)
    expect((await time()).unixMs).to.be.within(before.unixMs, Date.now() + 500)
    const proof = await callApi(stage, 'one', `/api/v1/journal/prove?index=0&size=${head.size}`)
    expect(await proof.text()).to.contain(head.root)
  })

  it("takes its cell's time at once, and shows no earlier one if both clocks went back meanwhile", async () => {
    const ticket = await stage.did('one', ['invite', '--role', 'light', '-q'])
    await stage.did('site', ['join', ticket.trim(), '--name', 'site', '--profile', 'test', '-q'])
    let site = await stage.runApart('site')
    await stage.did('site', ['signal', 'add', 'heat', '--push', '--level'])
    await site.stop('SIGKILL')
    site = await stage.runApart('site')
    expect((await pushLines(stage, 'site', 'heat', [[1000 * Date.now(), 1]])).status).to.equal(204)
    const timeOf = async (name) => (await document(stage.path(name), 'time')).unixMs
    const before = await timeOf('site')
    expect(before).to.be.below(Date.now() + 500)
    await site.stop('SIGKILL')
    await timeOf('one')
    await node.stop()
    node = await stage.runApart('one', [], { env: clockOff(-0.1) })
    site = await stage.runApart('site', [], { env: clockOff(-0.1) })
    expect(await timeOf('site')).to.be.at.least(before)
    await site.stop()
  })

  it('shows no earlier time when it boots with an old date', async () => {
    const before = await time()
    await restart(clockOff(-600))
    const [first, second] = [await time(), await time()]
    expect(first.unixMs).to.be.within(before.unixMs, second.unixMs)
  })

  it('takes readings again after `time reset`, although it has shown the ceiling', async () => {
    await restart()
    await stage.did('one', ['time', 'reset'])
    expect((await pushLines(stage, 'one', 'heat', [[1000 * Date.now(), 2]])).status).to.equal(204)
    expect((await time()).unixMs).to.be.below(Date.now() + 500)
  })
})
