import { expect } from 'chai'
import { mkdir, writeFile } from 'node:fs/promises'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

describe('a light node with the default rights', () => {
  let mesh: Household
  const pinned = async () => (await mesh.json('desk', 'pin', 'ls')).pins.map(({ cid }) => cid)
  const pinOf = async (cid: string) => (await mesh.json('desk', 'pin', 'ls')).pins.find((pin) => pin.cid === cid)

  async function add(node: string, text: string, flag = '--wait'): Promise<string> {
    const file = mesh.stage.path(node, `${text}.txt`)
    await writeFile(file, text)
    return (await mesh.did(node, 'add', '-Q', file, flag)).trim()
  }

  async function refused(node: string, ...args: string[]): Promise<string> {
    const { stderr } = await mesh.kairos(node, ...args)
    expect(stderr, args.join(' ')).to.include('E_FORBIDDEN')
    return stderr
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    for (const node of ['laptop', 'tablet']) await mesh.join(node, 'desk', '--role', 'light')
    for (const node of ['laptop', 'tablet']) await mesh.succeeds(node, 'pin', 'ls')
  })
  after(() => mesh.close())

  it('reads content, queries its peers, has a T_sync and finds no fault', async () => {
    expect(await mesh.did('laptop', 'cat', await add('desk', 'tomatoes'))).to.equal('tomatoes')
    for (const topic of ['status', 'peers', 'pins', 'names', 'epochs', 'coherence', 'doctor'])
      expect(await mesh.did('laptop', 'query', topic, '--all'), topic).not.to.include('E_FORBIDDEN')
    await eventually('desk shows its T_sync', async () => /laptop .* \d\.\d\d/.test(await mesh.did('desk', 'status')))
    await mesh.succeeds('laptop', 'doctor')
  })

  it('cannot use keys, read journals, set names or end shares', async () => {
    await mesh.did('desk', 'kv', 'set', 'db/password', 'hunter2')
    expect(await refused('laptop', 'kv', 'get', 'db/password')).to.include('--allow default kv.read')
    await refused('laptop', 'kv', 'set', 'db/password', 'other')
    await refused('laptop', 'name', 'set', 'site', await add('laptop', 'site'))
    await refused('laptop', 'share', 'rm', 'all')
    const { stdout, stderr } = await mesh.kairos('laptop', 'query', 'journal', '--peer', 'desk')
    expect(stdout + stderr).to.include('journal.read')
  })

  it('cannot remove, shorten, rename or replace the pin of another', async () => {
    const [cid, other] = [await add('desk', 'wedding'), await add('laptop', 'other')]
    const before = await pinOf(cid)
    await refused('laptop', 'pin', 'rm', cid)
    await refused('laptop', 'pin', 'update', cid, other)
    await mesh.did('laptop', 'pin', 'add', cid, '--for', '1s', '--mode', 'direct', '--name', 'mine')
    expect(await pinOf(cid)).to.eql(before)
    await mesh.did('laptop', 'pin', 'rm', cid, '--all-claims')
    expect(await pinOf(cid)).to.eql(before)
  })

  it('updates and removes its own pins, which stay while another wants them', async () => {
    const [first, second] = [await add('laptop', 'first'), await add('laptop', 'second', '--no-pin')]
    await refused('tablet', 'pin', 'rm', first)
    await mesh.did('laptop', 'pin', 'update', first, second)
    expect(await pinned())
      .to.include(second)
      .and.not.include(first)
    await mesh.did('tablet', 'pin', 'add', second)
    await mesh.did('laptop', 'pin', 'rm', second)
    expect(await pinned()).to.include(second)
    await mesh.did('tablet', 'pin', 'rm', second)
    expect(await pinned()).not.to.include(second)
  })

  it('leaves the owner able to take its pins over and to remove them', async () => {
    const [kept, unwanted] = [await add('laptop', 'kept'), await add('laptop', 'unwanted')]
    await mesh.did('desk', 'pin', 'add', kept)
    expect(await mesh.did('laptop', 'pin', 'rm', kept)).to.include('stays pinned')
    await refused('laptop', 'pin', 'rm', kept)
    await mesh.did('desk', 'pin', 'rm', unwanted)
    expect(await pinned())
      .to.include(kept)
      .and.not.include(unwanted)
  })

  it('adds a folder of its own', async () => {
    const path = mesh.stage.path('laptop-notes')
    await mkdir(path)
    await mesh.did('laptop', 'folder', 'add', path, '--key-file', mesh.stage.path('notes.key'))
  })

  it('gets more only if the ticket says so', async () => {
    const allowed = async (...words: string[]) =>
      (await mesh.json('desk', 'invite', '--role', 'light', '--allow', ...words)).allow
    expect(await allowed('all')).to.equal(undefined)
    expect(await allowed('default', 'kv.read:config/')).to.include.members(['pin.own', 'kv.read:config/'])
    const mixed = await mesh.kairos('desk', 'invite', '--role', 'light', '--allow', 'all', 'kv.read')
    expect(mixed.stderr).to.include('E_INVALID_INPUT')
  })
})
