import { expect } from 'chai'
import { document, eventually, Stage } from '../../helpers/processes.ts'

const PROFILE = ['--profile', 'test', '-q']

describe('kairos doctor on what would be lost with this machine', () => {
  let stage
  const warned = async (node) => {
    const { findings } = JSON.parse((await stage.kairos(node, ['doctor', '--json'])).stdout)
    return findings.filter(({ isRisk, remedy }) => isRisk && remedy !== undefined).map(({ check }) => check)
  }

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', ...PROFILE])
    await stage.run('one')
    await stage.did('one', ['add', '-', '--pin', '--name', 'diary', '--rmin', '1', '--rmax', '1', '--wait'], {
      input: 'only here',
    })
  })
  after(() => stage.close())

  it('names everything that a lone node holds alone, and is still healthy', async () => {
    const all = ['cell quorum', 'chain quorum', 'single copies', 'backup']
    expect(await warned('one')).to.have.members(all)
    expect(await stage.did('one', ['doctor', '--all'])).to.match(/If this machine died now:\n[^]*such as diary/)
  })

  it('drops each warning when its remedy is followed', async () => {
    const ticket = (await stage.did('one', ['invite', '--role', 'full', '-q'])).trim()
    await stage.did('two', ['join', ticket, '--name', 'two', ...PROFILE])
    await stage.run('two')
    await eventually('both vote', async () => (await document(stage.path('one'), 'cell'))?.voters.length === 2)
    const [{ cid }] = (await stage.json('one', ['pin', 'ls'])).pins
    await stage.did('one', ['pin', 'add', cid, '--replication', '2', '--wait'])
    await stage.did('one', ['backup', '-o', stage.path('backup')])
    expect(await warned('one')).to.have.members(['cell quorum', 'chain quorum'])
    expect(await warned('two')).to.have.members(['cell quorum', 'backup'])
  })
})
