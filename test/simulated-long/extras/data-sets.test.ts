import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Household } from '../../helpers/cell/household.ts'
import { eventually } from '../../helpers/processes.ts'

// All times in this file are virtual.
describe('a data set of three owners', function () {
  this.timeout(3_600_000)
  let mesh: Household
  let first: string

  async function publish(text, ...flags) {
    await mkdir(mesh.stage.path('survey'), { recursive: true })
    await writeFile(mesh.stage.path('survey', 'data.csv'), text)
    const { code, stdout, stderr } = await mesh.kairos('desk', 'add', '-r', mesh.stage.path('survey'), ...flags)
    return { code, said: stdout + stderr, cid: /added (\w+) survey$/m.exec(stdout)?.[1] }
  }
  const hostsOf = async (cid) => {
    const { stdout } = await mesh.kairos('desk', 'pin', 'status', cid, '--json')
    return (JSON.parse(stdout || '{}').hosts ?? []).map(({ host, state }) => `${host} ${state}`).join(', ')
  }
  const isPinned = async (node, cid) => (await mesh.did(node, 'pin', 'ls', '-q')).includes(cid)
  const until = (what, check) => eventually(what, check, 300_000)

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    for (const name of ['beta', 'gamma']) await mesh.join(name, 'desk', '--cell', name, '--rights', 'issue', 'found')
    await mesh.admit('beta', 'desk')
    await mesh.signers('beta', ['desk', 'beta'])
    const terms = ['--name', 'gamma', '--cell', 'gamma', '--weight', '1', '--member', await mesh.peerId('gamma')]
    const [, motion] = /^motion: +(\w+)/m.exec(await mesh.did('desk', 'validator', 'move', 'operator', ...terms))
    await until(
      'beta has voted',
      async () => !/UNKNOWN/.test((await mesh.kairos('beta', 'validator', 'vote', motion)).stderr),
    )
    await mesh.signers('gamma', ['desk', 'beta', 'gamma'])
    await mesh.succeeds('beta', 'host', 'allow', 'mesh', '--space', '1MiB')
  })
  after(() => mesh.close())

  it('is refused before anything is added if its name or its keepers are wrong', async () => {
    for (const flags of [
      ['delta'],
      ['beta', '--name', 'My survey'],
      ['beta', '--name', 'gamma'],
      ['beta', '--for', '1d'],
    ]) {
      const { code, cid } = await publish('wrong', '--with', ...flags)
      expect([code === 0, cid]).to.deep.equal([false, undefined])
    }
  })

  it('is kept by an owner who offers space, and by another as soon as that one agrees', async () => {
    const { code, said, cid } = await publish('one', '--with', 'beta,gamma')
    first = cid
    expect(code).to.equal(0)
    expect(said).to.include('2 of 3 copies (desk, beta)').and.include('host allow home').and.include('@home/survey')
    expect(await isPinned('gamma', cid)).to.equal(false)
    expect(await mesh.did('gamma', 'cat', '@home/survey/data.csv')).to.equal('one')
    await mesh.did('gamma', 'host', 'allow', 'mesh', '--space', '1MiB')
    await until('gamma has it', async () => (await hostsOf(cid)) === 'beta held, gamma held')
  })

  it('has the same count of copies on every screen of every owner', async () => {
    for (const node of ['desk', 'beta']) {
      for (const words of [
        ['name', 'ls'],
        ['pin', 'ls'],
        ['pin', 'ls', first],
        ['pin', 'status', first],
        ['pin', 'status'],
      ]) {
        expect(await mesh.did(node, ...words), `${node}: ${words}`).to.include('3 of 3')
      }
      const { total } = await mesh.json(node, 'pin', 'status', first)
      expect(total).to.deep.equal({ held: 3, planned: 3, at: ['desk', 'beta', 'gamma'] })
      const { stdout } = await mesh.kairos(node, 'doctor', '--all')
      expect(stdout).to.include('no pin has its only copy here')
      if (node === 'desk') expect(stdout).to.include('survey has 3 of 3 copies')
    }
  })

  it('keeps its old version at an owner who is away, until that owner has the newest', async () => {
    for (const node of ['beta', 'gamma'])
      await mesh.did(node, 'host', 'allow', 'home', '--space', '1MiB', '--retain', '1s')
    await mesh.end('gamma')
    const { said, cid: second } = await publish('two', '--with', 'beta,gamma')
    expect(said).not.to.include('Others cannot read')
    const third = (await publish('three', '--with', 'beta,gamma')).cid
    await until('the version between is released', async () => !(await isPinned('beta', second)))
    expect(await hostsOf(first)).to.include('gamma')
    await mesh.run('gamma')
    await until('gamma releases the old version', async () => {
      const pins = await mesh.did('gamma', 'pin', 'ls', '-q')
      expect(pins).to.match(new RegExp(`${first}|${third}`))
      return !pins.includes(first)
    })
    // The owner keeps every version that its name lists.
    expect([await isPinned('desk', first), await isPinned('gamma', second)]).to.deep.equal([true, false])
    await until('it is read', async () => (await mesh.did('gamma', 'cat', '@home/survey/data.csv')) === 'three')
  })

  it('keeps its old version at an owner who has no room for the new one', async () => {
    const old = (await mesh.did('desk', 'name', 'get', 'survey')).trim()
    await mesh.did('beta', 'host', 'allow', 'home', '--space', '10KiB')
    const { said, cid } = await publish(randomBytes(20_000), '--name', 'survey', '--share', 'mesh')
    expect(said).to.include('at beta: full').and.include('at gamma: held')
    await new Promise((resolve) => setTimeout(resolve, 30_000))
    expect(await hostsOf(old)).to.include('beta held')
    await mesh.did('beta', 'host', 'allow', 'home', '--space', '1MiB')
    await until('beta moves on', async () => !(await isPinned('beta', old)))
    expect(await isPinned('beta', cid)).to.equal(true)
  })

  it('is read from the own copy while its owner is away, if an older version will do', async () => {
    await publish('four', '--with', 'beta,gamma')
    await mesh.end('desk')
    expect((await mesh.kairos('beta', 'cat', '@home/survey/data.csv')).stderr).to.include('--stale')
    expect(await mesh.did('beta', 'cat', '@home/survey/data.csv', '--stale')).to.equal('four')
    await mesh.run('desk')
    await mesh.succeeds('desk', 'pin', 'ls')
  })

  it('is published from a light node, and by no token that may not have others keep copies', async () => {
    await mesh.join('laptop', 'desk', '--role', 'light', '--allow', 'all')
    await mesh.succeeds('laptop', 'pin', 'ls')
    await writeFile(mesh.stage.path('notes.txt'), 'notes')
    const add = ['add', mesh.stage.path('notes.txt'), '--with', 'beta']
    expect(await mesh.did('laptop', ...add, '--wait')).to.include('2 of 2 copies (desk, beta)')
    expect(await mesh.did('laptop', 'name', 'ls')).to.match(/notes.txt .* 2 of 2/)
    expect((await mesh.json('laptop', 'pin', 'ls', 'notes.txt')).claims.map(({ kind }) => kind)).to.deep.equal(['name'])
    const rights = ['content.add', 'pin.write', 'share.write', 'name.set'].flatMap((right) => ['--allow', right])
    const { token } = await mesh.json('desk', 'token', 'create', 'script', ...rights)
    expect((await mesh.kairos('desk', ...add, '--token', token)).stderr).to.include('pin.host')
  })

  it('leaves an owner who is named no more, and ends with its name', async () => {
    const { cid } = await publish('four', '--with', 'beta', '--wait')
    await until('gamma releases it', async () => !(await isPinned('gamma', cid)))
    expect(await mesh.did('gamma', 'name', 'ls')).not.to.include('survey')
    await mesh.did('desk', 'name', 'rm', 'survey')
    await until('all release it', async () => !(await isPinned('beta', cid)) && !(await isPinned('desk', cid)))
  })

  it('finds the space that an invitation has offered, and no invitation replaces the offer of an owner', async () => {
    expect((await mesh.kairos('desk', 'invite', '--operator', 'delta')).stderr).to.include('up to 1.0 GiB here')
    await writeFile(mesh.stage.path('reply'), 'reply')
    const add = ['add', mesh.stage.path('reply'), '--with', 'home']
    expect(await mesh.did('beta', ...add)).to.include('at home: held')
    await mesh.did('desk', 'host', 'rm', 'mesh', '--yes')
    expect((await mesh.kairos('desk', 'invite', '--operator', 'omega')).stderr).not.to.include('GiB')
    expect(await mesh.did('gamma', ...add)).to.include('at home: refused')
    await writeFile(mesh.stage.path('reply'), 'second reply')
    await mesh.did('beta', ...add)
    await until('the old version is marked', async () => /released by beta/.test(await mesh.did('desk', 'pin', 'ls')))
  })

  it('leaves an earlier pin of its owner alone, and gets no space from an owner who has ended the hosting', async () => {
    const { cid } = await publish('five')
    await mesh.did('desk', 'pin', 'add', cid)
    await mesh.did('beta', 'host', 'rm', 'home', '--now', '--yes')
    expect((await publish('five', '--with', 'beta')).said).to.include('at beta: refused')
    await mesh.did('desk', 'name', 'rm', 'survey')
    await new Promise((resolve) => setTimeout(resolve, 10_000))
    expect(await isPinned('desk', cid)).to.equal(true)
  })
})
