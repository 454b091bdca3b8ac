import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('commands that another node answers', function () {
  this.timeout(300_000)
  let mesh: Household
  let cid: string
  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--role', 'light', '--allow', 'all')
    await mesh.join('sensor', 'desk', '--role', 'light', '--allow', 'signal.write')
    await mesh.join('hub', 'desk', '--role', 'relay')
    cid = (await mesh.stage.did('desk', ['add', '-Q', '-'], { input: 'text' })).trim()
    for (const name of ['shop-a', 'other']) await mesh.did('desk', 'name', 'set', name, cid)
  })
  after(() => mesh.close())

  it('show the owner of a full node every node of its cell', async () => {
    for (const peer of ['laptop', 'sensor', 'hub', 'desk']) {
      await mesh.succeeds('desk', 'version', '--peer', peer)
      expect((await mesh.json('desk', 'config', 'show', '--peer', peer)).name).to.equal(peer)
      expect(JSON.parse((await mesh.kairos('desk', 'status', '--peer', peer, '--json')).stdout).name).to.equal(peer)
      expect((await mesh.kairos('desk', 'status', '--peer', peer)).stdout.split('\n')[0]).to.include(peer)
      expect((await mesh.kairos('desk', 'doctor', '--all', '--peer', peer)).stdout).to.include(mesh.stage.path(peer))
      expect(await mesh.did('desk', 'log', '--no-follow', '--peer', peer)).to.be.a('string')
    }
    expect((await mesh.json('desk', 'repo', 'stat', '--peer', 'laptop')).path).to.include('laptop')
    expect(await mesh.did('desk', 'pin', 'status', cid, '--peer', 'laptop')).to.include('desk')
    expect(await mesh.did('desk', 'pin', 'status', '--peer', 'desk')).to.include(cid)
    expect(await mesh.did('desk', 'status', '--peer', 'laptop')).not.to.include('this machine')
    expect(await mesh.json('desk', 'folder', 'status', '--peer', 'laptop')).to.deep.equal({ folders: [] })
    expect((await mesh.kairos('desk', 'status', '--peer', 'nobody')).stderr).to.include('knows no member nobody')
  })

  it('hide the secrets in the address of an outside service', async () => {
    await mesh.end('laptop')
    const gateways = ['http://me:secret@127.0.0.1', 'http://127.0.0.1/secret', 'http://127.0.0.1']
    await mesh.did('laptop', 'config', 'set', 'ipfs.gateways', JSON.stringify(gateways))
    await mesh.run('laptop')
    await mesh.succeeds('desk', 'version', '--peer', 'laptop')
    const { ipfs } = await mesh.json('desk', 'config', 'show', '--peer', 'laptop')
    expect(ipfs.gateways).to.deep.equal(['http://127.0.0.1/(hidden)', 'http://127.0.0.1/(hidden)', 'http://127.0.0.1'])
  })

  it('show other callers only what a query shows', async () => {
    const { stdout, stderr } = await mesh.kairos('laptop', 'status', '--peer', 'desk')
    expect([stdout, stderr]).to.satisfy(() => /^NODE +ROLE/.test(stdout) && stderr.includes('`kairos query status`'))
    expect((await mesh.kairos('laptop', 'log', '--peer', 'desk')).stderr).to.include(
      'only to the full nodes of its cell\n  run the command on desk',
    )
    const other = (await mesh.stage.did('desk', ['add', '-Q', '-'], { input: 'other' })).trim()
    expect(await mesh.did('laptop', 'pin', 'status', cid, '--peer', 'desk'))
      .to.include(cid)
      .and.not.include(other)
    const token = (await mesh.did('desk', 'token', 'create', 'look', '--allow', 'status.read', '-q')).trim()
    expect((await mesh.kairos('desk', 'repo', 'stat', '--peer', 'laptop', '--token', token)).stdout).to.match(
      /^NODE +DISK/,
    )
  })

  it('work on a light node as on a full node', async () => {
    const answer = async (node, verb) => (await mesh.did(node, ...verb.split(' '))).replaceAll(/--path \S+ /g, '')
    for (const verb of ['memory ls', 'name ls', 'job ls', 'agent ls', 'function ls', 'schema ls', 'host ls'])
      expect(await answer('laptop', verb), verb).to.equal(await answer('desk', verb))
    expect(await mesh.did('laptop', 'members')).to.match(/desk +1 +voter/)
    expect((await mesh.kairos('laptop', 'function', 'url', 'shop')).stderr).to.include('ask desk')
    expect((await mesh.kairos('sensor', 'name', 'ls')).stderr).to.include('lacks the right name.read')
  })

  it('keep the limits of the token behind them', async () => {
    const token = (await mesh.did('desk', 'token', 'create', 'shop', '--allow', 'name.read:shop-', '-q')).trim()
    const { entries } = await mesh.json('laptop', 'name', 'ls', '--token', token)
    expect(entries.map(({ name }) => name)).to.deep.equal(['shop-a'])
  })

  it('say that the node is away', async () => {
    await mesh.end('desk')
    const isRefused = async () => (await mesh.kairos('laptop', 'memory', 'ls')).stderr.includes('E_PEER_UNREACHABLE')
    await eventually('the cell is missed', isRefused)
  })
})
