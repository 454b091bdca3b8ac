import { mkdir } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { document, eventually } from '../../helpers/processes.ts'

describe('the signals of a member that is replaced', function () {
  this.timeout(600_000)
  let mesh: Household

  const get = (at: string, route: string) => document(mesh.stage.path(at), route)
  const hasSignal = async (at: string) => (await mesh.did(at, 'query', 'hand-over')).includes('heat')
  const voters = async () => (await get('desk', 'cell')).voters.length
  async function enter(name: string, ticket: string): Promise<void> {
    await mesh.did(name, 'join', ticket.trim(), '--name', name, '--profile', 'test')
    await mesh.runApart(name)
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('old', 'desk')
    await mesh.signers('desk', ['desk', 'old'])
    await mkdir(mesh.stage.path('notes'))
    await mesh.did('desk', 'folder', 'add', mesh.stage.path('notes'))
    for (const at of ['desk', 'old']) await mesh.did(at, 'signal', 'add', 'heat', '--push', '--level')
  })
  after(() => mesh.close())

  it('run on a promoted successor, which gives its vote back when a repeated hand-over waits', async () => {
    await enter('tower', await mesh.did('desk', 'member', 'replace', 'desk', '-q'))
    while ((await voters()) < 3) await sleep(20)
    await mesh.kill('tower')
    await mesh.did('desk', 'folder', 'pause', 'notes')
    await mesh.runApart('tower')
    await eventually('it is a learner again', async () => (await voters()) === 2, 200_000)
    expect(await hasSignal('tower')).to.equal(true)
  })

  it('end there after a cancellation', async () => {
    expect(await mesh.did('desk', 'member', 'replace', 'desk', '--cancel')).to.include('without a vote')
    await eventually('the signal is gone', async () => !(await hasSignal('tower')))
    expect(await hasSignal('desk')).to.equal(true)
  })

  it('do not move without consent, as the plan and the successor say', async () => {
    const { stdout, stderr } = await mesh.kairos('desk', 'member', 'replace', 'old')
    expect(stderr).to.match(/signals are lost unless.*--agree.*heat/)
    await enter('new', stdout)
    const isNamed = async () => String((await get('new', 'status'))?.warnings).includes('have not moved here: heat')
    await eventually('the successor names it', isNamed, 200_000)
    expect(await hasSignal('new')).to.equal(false)
  })
})
