import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

let mesh: Household

async function put(directory: string, name: string, text = name): Promise<string> {
  await mkdir(mesh.stage.path(directory), { recursive: true })
  await writeFile(mesh.stage.path(directory, name), text)
  return mesh.stage.path(directory, name)
}

const synced = async (node: string): Promise<string> =>
  (await mesh.json(node, 'folder', 'status', 'photos', '--wait')).version

describe('a cell that is restored from a backup', () => {
  const cids: Record<string, string> = {}
  const published = async () => (await mesh.json('new', 'pin', 'ls')).pins.flatMap((pin) => (pin.public ? pin.cid : []))
  const waiting = async () =>
    (await mesh.json('new', 'share', 'ls')).shares
      .filter(({ isUnconfirmed }) => isUnconfirmed)
      .map(({ kind, name, label }) => `${kind} ${label ?? name}`)

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    for (const node of ['laptop', 'stolen']) await mesh.join(node, 'desk', '--role', 'light')
    for (const name of ['site', 'menu', 'salaries']) {
      cids[name] = (await mesh.did('desk', 'add', '-Q', await put('files', name))).trim()
      await mesh.did('desk', 'pin', 'add', cids[name], '--public', '--wait', '--name', name)
    }
    await mesh.did('desk', 'share', 'all')
    await mesh.did('desk', 'backup', '-o', mesh.stage.path('backup'))
    for (const node of ['tablet', 'lost']) await mesh.join(node, 'desk', '--role', 'light')
    await mesh.end('desk')
    const { stderr } = await mesh.kairos('new', 'restore', mesh.stage.path('backup'))
    expect(stderr).to.match(/share\s+confirm/)
    mesh.move('new', 'desk')
    await mesh.run('new')
    await mesh.succeeds('new', 'share', 'ls')
  })
  after(() => mesh.close())

  it('publishes, shares and admits nothing, and says so at both ends', async () => {
    expect(await published()).to.deep.equal([])
    for (const node of ['laptop', 'stolen', 'tablet', 'lost'])
      await eventually(node, async () => (await mesh.dial(node, 'new')).includes('E_MEMBER_UNCONFIRMED'))
    expect(await waiting()).to.have.members([
      ...['laptop', 'stolen', 'tablet', 'lost'].map((node) => `node ${node}`),
      ...['site', 'menu', 'salaries'].map((pin) => `public ${pin}`),
      'all *',
    ])
    const endable = (await mesh.json('new', 'share', 'ls')).shares.filter(({ end }) => end !== null)
    expect(endable.filter(({ isUnconfirmed }) => !isUnconfirmed)).to.deep.equal([])
    for (const node of ['new', 'laptop']) expect((await mesh.kairos(node, 'doctor')).stdout).to.match(/share\s+confirm/)
  })

  it('needs no confirmation for what the owner does anew', async () => {
    await mesh.did('new', 'pin', 'add', cids.menu, '--public')
    expect(await published()).to.deep.equal([cids.menu])
    await mesh.join('phone', 'new', '--role', 'light')
    await mesh.succeeds('phone', 'pin', 'ls')
  })

  it('confirms one node', async () => {
    await mesh.did('new', 'share', 'confirm', 'node', 'laptop')
    await mesh.connect('laptop', 'new')
    expect(await mesh.dial('stolen', 'new')).to.include('E_MEMBER_UNCONFIRMED')
    expect((await mesh.kairos('new', 'share', 'confirm', 'node', 'laptop')).stderr).to.include('E_SHARE_UNKNOWN')
  })

  it('confirms the rest, but nothing that the owner has withdrawn again', async () => {
    for (const node of ['stolen', 'lost']) await mesh.did('new', 'member', 'rm', node, '--stolen')
    await mesh.did('new', 'pin', 'add', cids.salaries, '--no-public')
    await mesh.did('new', 'share', 'rm', 'all')
    expect(await waiting()).to.have.members(['node tablet', 'public site'])
    await mesh.did('new', 'share', 'confirm')
    expect(await waiting()).to.deep.equal([])
    expect(await published()).to.have.members([cids.menu, cids.site])
    await mesh.connect('tablet', 'new')
    for (const node of ['stolen', 'lost']) expect(await mesh.dial(node, 'new')).to.include('E_CERT_REVOKED')
    expect((await mesh.kairos('new', 'doctor')).stdout).not.to.match(/share\s+confirm/)
  })
})

describe('a folder with guests', () => {
  let earlier: string
  const deleted = async (node: string): Promise<string[]> =>
    (await mesh.json(node, 'folder', 'history', 'photos', '--deleted')).changes.map(({ path }) => path)
  const restore = (node: string, file: string, version: string) =>
    mesh.kairos(node, 'folder', 'restore', 'photos', file, '--at', version, '--to', mesh.stage.path(`${node}-found`))

  async function joinFolder(node: string): Promise<void> {
    await mesh.succeeds(node, 'folder', 'join', 'photos', mesh.stage.path(`${node}-photos`))
    await eventually(`${node} has the files`, () => existsSync(mesh.stage.path(`${node}-photos`, 'trips', 'beach')))
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await put('photos/trips', 'beach')
    await put('photos', 'letter')
    await put('photos', 'draft')
    await mesh.did('desk', 'folder', 'add', mesh.stage.path('photos'))
    earlier = await synced('desk')
    await rm(mesh.stage.path('photos', 'letter'))
    await synced('desk')
    await mesh.join('reader', 'desk', '--folder', 'photos', '--as', 'reader')
    await mesh.join('writer', 'desk', '--folder', 'photos', '--as', 'writer')
    for (const [node, role] of Object.entries({ laptop: 'writer', frame: 'reader' })) {
      await mesh.join(node, 'desk', '--role', 'light')
      await mesh.succeeds('desk', 'folder', 'share', 'photos', node, '--as', role)
    }
    for (const node of ['reader', 'writer', 'laptop', 'frame']) await joinFolder(node)
  })
  after(() => mesh.close())

  it('shows a guest the history since its invitation, and the owner’s devices all of it', async () => {
    const since = await synced('desk')
    await rm(mesh.stage.path('writer-photos', 'draft'))
    await put('writer-photos', 'news')
    await synced('writer')
    await eventually('the reader has the change', () => existsSync(mesh.stage.path('reader-photos', 'news')))
    for (const node of ['reader', 'writer', 'frame']) {
      expect(await deleted(node), node).to.deep.equal(['draft'])
      expect((await restore(node, 'draft', since)).code, node).to.equal(0)
      expect((await restore(node, 'letter', earlier)).stderr, node).to.include('E_FOLDER_DENIED')
    }
    for (const node of ['desk', 'laptop']) {
      expect(await deleted(node), node).to.deep.equal(['draft', 'letter'])
      await restore(node, 'letter', earlier)
      expect(await readFile(mesh.stage.path(`${node}-found`, 'letter'), 'utf8')).to.equal('letter')
    }
  })

  it('hides from a guest that returns what came and went while it was off the folder', async () => {
    await mesh.did('desk', 'folder', 'unshare', 'photos', 'reader')
    const secret = await put('photos', 'secret')
    const between = await synced('desk')
    await rm(secret)
    await synced('desk')
    await mesh.did('desk', 'folder', 'share', 'photos', 'reader', '--as', 'reader')
    expect(await deleted('reader')).to.deep.equal([])
    expect((await restore('reader', 'secret', between)).stderr).to.include('E_FOLDER_DENIED')
  })

  it('stores a deletion before it invites a guest, and invites none while it is paused', async () => {
    await put('photos', 'slip')
    const before = await synced('desk')
    await mesh.did('desk', 'folder', 'unshare', 'photos', 'reader')
    await mesh.did('desk', 'folder', 'pause', 'photos')
    const share = ['folder', 'share', 'photos', 'reader', '--as', 'reader']
    expect((await mesh.kairos('desk', ...share)).stderr).to.match(/E_FOLDER_UNSYNCED.*is\s+paused/s)
    await mesh.did('desk', 'folder', 'resume', 'photos')
    await rm(mesh.stage.path('photos', 'slip'))
    await mesh.did('desk', ...share)
    await synced('desk')
    expect(await deleted('reader')).to.deep.equal([])
    expect((await restore('reader', 'slip', before)).stderr).to.include('E_FOLDER_DENIED')
  })

  it('loses a node that is removed, or the command names the step that is left', async () => {
    await mesh.did('laptop', 'folder', 'add', await put('notes', 'todo').then(() => mesh.stage.path('notes')))
    await mesh.succeeds('laptop', 'folder', 'share', 'notes', await mesh.peerId('frame'))
    const { advice } = await mesh.json('desk', 'member', 'rm', 'frame')
    expect(advice.join('\n')).to.match(/off the folder photos, which has a new key/)
    expect(advice.join('\n')).to.match(/kairos folder unshare [0-9a-f]{64} 12D3/)
    const { members } = await mesh.json('desk', 'folder', 'status', 'photos')
    expect(members.map(({ name }) => name)).to.have.members(['desk', 'reader', 'writer', 'laptop'])
    await mesh.did('desk', 'folder', 'unshare', 'photos', 'frame')
    const warns = async () => /still has the key of folder/.test((await mesh.kairos('laptop', 'doctor')).stdout)
    await eventually('the owner of the other folder is warned', warns)
  })

  it('ends the tokens that a removed member has issued', async () => {
    await mesh.join('shelf', 'desk')
    await mesh.signers('desk', ['desk', 'shelf'])
    const create = async (node: string) =>
      (await mesh.json(node, 'token', 'create', `of-${node}`, '--allow', 'pin.read')).token
    const [ended, kept] = [await create('shelf'), await create('desk')]
    expect((await mesh.json('desk', 'member', 'rm', 'shelf')).advice.join()).to.include('of-shelf')
    expect((await mesh.kairos('desk', '--token', ended, 'pin', 'ls')).stderr).to.include('was removed')
    await mesh.did('desk', '--token', kept, 'pin', 'ls')
  })
})
