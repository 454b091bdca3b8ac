import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { document, eventually } from '../../helpers/processes.ts'

describe('the replacement of a member beside other nodes', function () {
  this.timeout(600_000)
  let mesh: Household
  beforeEach(async () => {
    mesh = await Household.open()
  })
  afterEach(() => mesh.close())

  const underWay = async (at: string) => (await document(mesh.stage.path(at), 'replacements'))?.replacements
  async function enter(name: string, ticket: string): Promise<void> {
    await mesh.did(name, 'join', ticket.trim(), '--name', name, '--profile', 'test')
    await mesh.run(name)
  }
  async function isRevoked(at: string, watched: string): Promise<void> {
    const look = async () => (await document(mesh.stage.path(at), 'validators'))?.revoked.length === 1
    await eventually('the chain lists the revocation', look, 300_000).catch(async (cause) => {
      throw new Error(JSON.stringify(await underWay(watched)), { cause })
    })
  }

  it('waits for the consent of a running founder, and keeps the chain of two operators whole', async () => {
    await mesh.found('old')
    await mesh.join('beta', 'old', '--cell', 'beta', '--rights', 'issue')
    await mesh.admit('beta', 'old')
    await mkdir(mesh.stage.path('photos'))
    await writeFile(mesh.stage.path('photos', 'cat.txt'), 'a cat')
    await mesh.did('old', 'folder', 'add', mesh.stage.path('photos'))
    await mesh.join('two', 'old', '--rights', 'issue')
    await mesh.signers('beta', ['old', 'two', 'beta'])
    expect((await mesh.kairos('beta', 'member', 'replace', 'old')).stderr).to.include('not a full node of this cell')

    const { stdout, stderr } = await mesh.kairos('two', 'member', 'replace', 'old', '--yes')
    expect(stderr).to.include('kairos member replace old --agree')
    await enter('new', stdout)
    await eventually('it waits', async () => (await underWay('two'))[0].waiting.includes('--agree'), 200_000)
    expect((await mesh.json('new', 'id')).rights).to.deep.equal(['issue', 'found'])
    expect((await mesh.json('old', 'folder', 'status', 'photos')).members).to.have.lengthOf(1)
    expect((await mesh.kairos('two', 'member', 'replace', 'old', '--agree')).stderr).to.include('only old itself')

    await mesh.did('old', 'member', 'replace', 'old', '--agree')
    await isRevoked('beta', 'new')
    await mesh.end('old')
    await mesh.did('new', 'folder', 'join', 'photos', mesh.stage.path('copy'))
    await mesh.succeeds('new', 'folder', 'status', 'photos', '--wait')
    expect(await readFile(mesh.stage.path('copy', 'cat.txt'), 'utf8')).to.equal('a cat')
    await mesh.signers('beta', ['new', 'two', 'beta'])
    expect(await mesh.did('beta', 'chain', 'status')).not.to.match(/recover|break|halt/i)
    await mesh.join('gamma', 'new', '--cell', 'gamma')
    await mesh.connect('gamma', 'beta')
  })
})
