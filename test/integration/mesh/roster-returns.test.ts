import { rm } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { eventually } from '../../helpers/processes.ts'

describe('a member that returns to its cell', function () {
  this.timeout(300_000)
  let mesh: Household
  beforeEach(async () => void (mesh = await Household.open()))
  afterEach(() => mesh.close())

  const rows = async (at) => (await mesh.json(at, 'members')).members

  it('finds the cell after every machine that it knew was replaced', async () => {
    await mesh.found('a')
    await mesh.join('laptop', 'a', '--sleeps')
    await mesh.join('sensor', 'a', '--role', 'light', '--allow', 'all')
    await mesh.succeeds('laptop', 'kv', 'set', 'key', 'before')
    await mesh.succeeds('sensor', 'kv', 'get', 'key')
    await Promise.all([mesh.end('laptop'), mesh.end('sensor')])
    for (const [old, next] of ['ab', 'bc', 'cd']) {
      await mesh.join(next, old)
      await mesh.signers(next, [old, next])
      await mesh.leave(old)
      await mesh.succeeds(next, 'member', 'rm', old)
    }
    await mesh.did('d', 'kv', 'set', 'key', 'after')
    const returns = async (name) => {
      await mesh.run(name)
      const read = async () => (await mesh.kairos(name, 'kv', 'get', 'key')).stdout
      await eventually(`${name} reads the new value`, async () => (await read()).includes('after'))
      await mesh.signers(name, ['d'])
      await mesh.end(name)
    }
    // The cell dials its full nodes. A light node must find the cell at an address that it knows.
    await returns('laptop')
    await mesh.end('d')
    mesh.move('d', 'a')
    await mesh.run('d')
    await returns('sensor')
  })

  it('joins by a ticket and keeps its data, although it is a founder that has never left', async () => {
    await mesh.found('a')
    await mesh.join('b', 'a', '--rights', 'issue')
    await mesh.signers('b', ['a', 'b'])
    await mesh.succeeds('b', 'member', 'sleeps', 'a')
    await mesh.succeeds('a', 'kv', 'set', 'key', 'before')
    await mesh.end('a')
    await mesh.join('a', 'b')
    await mesh.succeeds('a', 'kv', 'get', 'key')
    expect(await mesh.did('a', 'kv', 'get', 'key')).to.include('before')
    expect((await mesh.json('a', 'id')).rights).to.deep.equal(['issue', 'found'])
  })

  it('keeps its name, its labels and its sleep after a restore from before it joined', async () => {
    await mesh.found('desk')
    await mesh.join('early', 'desk', '--sleeps')
    await mesh.succeeds('desk', 'member', 'label', 'early', 'domain=attic')
    await mesh.did('desk', 'backup', '-o', mesh.stage.path('backup'))
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.join('sensor', 'desk', '--role', 'light', '--allow', 'all')
    await mesh.succeeds('laptop', 'kv', 'set', 'key', '1')
    await Promise.all(['desk', 'early', 'laptop'].map((name) => mesh.end(name)))
    await rm(mesh.stage.path('desk'), { recursive: true })
    await mesh.did('desk', 'restore', mesh.stage.path('backup'))
    await mesh.run('desk')
    for (const name of ['early', 'laptop']) {
      await mesh.did(name, 'cell', 'rejoin', '--yes')
      await mesh.run(name)
      await mesh.confirm(name, 'desk')
      await mesh.succeeds(name, 'kv', 'set', name, '1')
    }
    await mesh.confirm('sensor', 'desk')
    await mesh.succeeds('desk', 'kv', 'set', 'key', '2')
    expect((await rows('desk')).filter(({ sleeps }) => sleeps)).to.have.length(2)
    await Promise.all(['laptop', 'sensor', 'desk'].map((name) => mesh.end(name)))
    await mesh.run('desk')
    await mesh.succeeds('desk', 'members')
    expect((await rows('desk')).map(({ name, sleeps, labels }) => [name, sleeps, labels])).to.have.deep.members([
      ['desk', undefined, {}],
      ['early', true, { domain: 'attic' }],
      ['laptop', true, {}],
    ])
    await mesh.did('desk', 'member', 'rm', 'sensor', '--lost')
  })

  it('continues a shared chain after its only voter is lost, although it slept', async () => {
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--sleeps')
    await mesh.join('beta', 'desk', '--cell', 'beta', '--rights', 'issue', 'found')
    await mesh.admit('beta', 'desk')
    await mesh.signers('laptop', ['desk', 'beta'])
    await mesh.succeeds('laptop', 'kv', 'set', 'key', '1')
    await Promise.all([mesh.end('desk'), mesh.end('laptop')])
    await mesh.did('laptop', 'cell', 'recover', '--rm', 'desk', '--yes')
    await mesh.run('laptop')
    await mesh.connect('laptop', 'beta')
    for (const name of ['laptop', 'beta'])
      expect((await mesh.kairos(name, 'chain', 'status')).stdout).not.to.include('--without')
    await mesh.succeeds('laptop', 'chain', 'recover')
    await mesh.succeeds('beta', 'chain', 'recover', '--accept', await mesh.peerId('laptop'))
    await mesh.signers('beta', ['laptop', 'beta'])
  })
})
