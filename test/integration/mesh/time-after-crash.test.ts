import { expect } from 'chai'
import { clockOff } from '../../helpers/cell/cell-faults.ts'
import { Stage } from '../../helpers/processes.ts'
import { callApi, pushLines } from '../../helpers/sensing/kept-readings.ts'

describe('a lone node with a signal, after a crash', function () {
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

  it('shows no earlier time when it boots with an old date', async () => {
    const before = await time()
    await restart(clockOff(-600))
    const [first, second] = [await time(), await time()]
    expect(first.unixMs).to.be.within(before.unixMs, second.unixMs)
  })
})
