import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import * as dagCbor from '@ipld/dag-cbor'
import { CarWriter } from '@ipld/car'
import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { Household } from '../helpers/cell/household.ts'
import { eventually } from '../helpers/processes.ts'

// All times in this file are virtual.
describe('content beside other operators', function () {
  this.timeout(3_600_000)
  let mesh: Household

  async function add(node, text, ...flags) {
    const file = mesh.stage.path(node, 'added.txt')
    await writeFile(file, text)
    return (await mesh.did(node, 'add', '-Q', file, ...flags)).trim()
  }
  const reads = async (node, path, text) => expect(await mesh.did(node, 'cat', path)).to.equal(text)
  async function refused(node, path) {
    const { stdout, stderr } = await mesh.kairos(node, 'cat', path)
    expect(stdout).to.equal('')
    expect(stderr).to.include('must be shared')
    return stderr.replaceAll(path, 'CID')
  }
  /** Pins a block that links to the CID, as a stranger's directory would. */
  async function linkTo(node, cid) {
    const bytes = dagCbor.encode({ link: CID.parse(cid) })
    const root = CID.createV1(dagCbor.code, await sha256.digest(bytes))
    const { writer, out } = CarWriter.create([root])
    const written = writeFile(mesh.stage.path(node, 'link.car'), out)
    await writer.put({ cid: root, bytes })
    await writer.close()
    await written
    await mesh.kairos(node, 'add', '--car', '--no-pin', mesh.stage.path(node, 'link.car'))
    return `${root}`
  }

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    await mesh.join('laptop', 'desk', '--role', 'light', '--allow', 'all')
    for (const name of ['friend', 'third']) await mesh.join(name, 'desk', '--cell', name, '--rights', 'issue', 'found')
    for (const name of ['friend', 'third']) await mesh.admit(name, 'desk')
    await mesh.join('tablet', 'friend', '--role', 'light')
    for (const name of ['laptop', 'tablet', 'third']) await mesh.succeeds(name, 'pin', 'ls')
  })
  after(() => mesh.close())

  it('stays in the cell, and is refused like content that does not exist', async () => {
    const cid = await add('desk', 'tax return')
    await reads('laptop', cid, 'tax return')
    await writeFile(mesh.stage.path('desk', 'absent'), 'never added')
    const absent = (await mesh.did('desk', 'add', '-Qn', mesh.stage.path('desk', 'absent'))).trim()
    for (const node of ['friend', 'tablet']) expect(await refused(node, cid)).to.equal(await refused(node, absent))
  })

  it('is read by the cells that it is shared with, also from within, until the share ends', async () => {
    const directory = mesh.stage.path('desk', 'survey')
    await mkdir(directory)
    const large = randomBytes(600_000).toString('hex')
    for (const [name, text] of Object.entries({ a: 'first', b: 'second', large }))
      await writeFile(`${directory}/${name}`, text)
    const root = (await mesh.did('desk', 'add', '-Qr', directory, '--name', 'survey', '--share', 'friend')).trim()
    const entries = (await mesh.did('desk', 'ls', root)).match(/baf\w+/g)
    // The first round of a search must find it, and the second begins after two seconds.
    expect(await mesh.did('tablet', 'cat', entries[0], '--timeout', '1.5s')).to.equal('first')
    await reads('friend', `${root}/large`, large)
    await refused('third', entries[0])
    expect(await mesh.did('desk', 'share', 'ls')).to.match(/^name +survey +friend/m)
    expect(await mesh.did('desk', 'pin', 'status', root)).to.include('shared with friend')

    await mesh.did('desk', 'share', 'rm', 'name', 'survey')
    await refused('friend', entries[1])
  })

  it('can be shared from a light node, and is not shared on by the cell that has got it', async () => {
    const cid = await add('laptop', 'minutes', '--share', 'friend')
    await mesh.did('friend', 'pin', 'add', cid, '--wait')
    await refused('third', cid)
    expect((await mesh.kairos('friend', 'pin', 'add', cid, '--share', 'third')).stderr).to.include('--confirm-share')
    await mesh.did('friend', 'pin', 'add', cid, '--share', 'third', '--confirm-share')
    await reads('third', cid, 'minutes')
  })

  it('is private again when it is pinned anew, and when its share has expired', async () => {
    const cid = await add('desk', 'draft', '--share', 'mesh')
    await mesh.did('desk', 'name', 'set', 'draft', cid)
    await mesh.did('desk', 'pin', 'rm', cid)
    await mesh.did('desk', 'pin', 'add', cid)
    await refused('friend', cid)

    const brief = await add('desk', 'offer', '--share', 'mesh', '--for', '10s')
    await add('desk', 'offer')
    await eventually('the share ends', async () => !(await mesh.did('desk', 'share', 'ls')).includes(brief), 60_000)
    await refused('friend', brief)
  })

  it('follows the audience of its name', async () => {
    const cid = await add('desk', 'page one')
    await mesh.did('desk', 'name', 'set', 'site', cid, '--share', 'third')
    await reads('third', cid, 'page one')
    await refused('friend', cid)
    const foreign = await linkTo('desk', await add('desk', 'diary'))
    expect((await mesh.kairos('desk', 'name', 'set', 'site', foreign)).stderr).to.include('may link to private content')
  })

  it('reaches a host, which gives it only to the tenant and to a successor', async () => {
    await mesh.did('friend', 'host', 'allow', 'home', '--space', '1GiB')
    const cid = await add('desk', 'album')
    await mesh.did('desk', 'pin', 'add', cid, '--with', 'friend', '--wait')
    expect(await mesh.did('desk', 'share', 'ls')).to.match(/^copy .* friend/m)
    await mesh.did('friend', 'share', 'all', '--yes')
    await refused('third', cid)
    await mesh.did('friend', 'share', 'rm', 'all')
    await mesh.did('friend', 'host', 'allow', 'home', '--space', '1GiB', '--share', 'third')
    await reads('third', cid, 'album')
  })

  it('is not given to a tenant that links to it', async () => {
    const secret = await add('friend', 'letters of the host')
    const root = await linkTo('desk', secret)
    await mesh.kairos('desk', 'pin', 'add', root, '--with', 'friend', '--wait', '--wait-timeout', '90s')
    await refused('desk', secret)
    expect(await mesh.did('friend', 'pin', 'ls')).not.to.include(root)
    await mesh.did('desk', 'pin', 'rm', root)
  })

  it('is not given to a host by a stranger’s directory, unless the owner confirms that', async () => {
    await mkdir(mesh.stage.path('desk', 'private'))
    await writeFile(mesh.stage.path('desk', 'private', 'will'), 'last will')
    const directory = (await mesh.did('desk', 'add', '-Qr', mesh.stage.path('desk', 'private'))).trim()
    await mesh.did('desk', 'pin', 'add', directory, '--wait')
    const [will] = (await mesh.did('desk', 'ls', directory)).match(/baf\w+/g)
    for (const secret of [directory, will]) {
      const root = await linkTo('desk', secret)
      expect((await mesh.kairos('laptop', 'pin', 'add', root, '--with', 'friend')).stderr).to.include(`to ${secret}`)
      await refused('friend', will)
    }
    const confirmed = ['--with', 'friend', '--share', 'friend', '--confirm-share', '--wait']
    await mesh.did('laptop', 'pin', 'add', await linkTo('desk', will), ...confirmed)
    await reads('friend', will, 'last will')
  })

  it('is not shared through a name of another cell that points to it', async () => {
    const secret = await add('desk', 'contract')
    await mesh.did('friend', 'pin', 'add', secret, '--share', 'home', '--confirm-share')
    // `name set` refuses content that the cell lacks, but an import takes any value.
    const versions = [{ cid: secret, by: await mesh.peerId('friend'), time: new Date().toISOString() }]
    await mesh.stage.did('friend', ['state', 'import', '-'], {
      input: JSON.stringify({ type: 'name', name: 'gift', versions }),
    })
    await mesh.did('friend', 'share', 'all', '--yes')
    await mesh.succeeds('desk', 'cat', '@friend/gift')
    for (const flag of ['--with', '--share'])
      expect((await mesh.kairos('desk', 'pin', 'add', '@friend/gift', flag, 'friend')).stderr).to.match(
        /belongs\s+to\s+somebody\s+else/,
      )
    const mirrored = await mesh.kairos('desk', 'name', 'set', 'mirror', '@friend/gift', '--share', 'friend')
    expect(mirrored.stderr).to.match(/private\s+content/)
    await refused('friend', secret)
    await mesh.did('friend', 'share', 'rm', 'all')
  })

  it('needs no confirmation at a host if it came from another cell, also as a part of two pins', async () => {
    const file = await add('third', 'open data', '--share', 'home')
    const root = await linkTo('third', file)
    await mesh.did('third', 'pin', 'add', root, '--share', 'home', '--confirm-share', '--wait')
    await mesh.did('desk', 'pin', 'add', file, '--wait')
    await mesh.did('desk', 'pin', 'add', root, '--with', 'friend', '--wait')
  })

  it('is not given to the mesh by a glyph that names it', async () => {
    const [secret, file] = [await add('desk', 'passport'), mesh.stage.path('desk', 'gift.json')]
    await writeFile(file, JSON.stringify({ name: 'Gift', guidance: 'Rest.', media: [{ name: 'a.svg', cid: secret }] }))
    await mesh.did('desk', 'glyph', 'add', file)
    await refused('third', secret)
    expect((await mesh.kairos('desk', 'glyph', 'add', file, '--share', 'mesh')).stderr).to.match(/private\s+content/)
    await refused('third', secret)
    await mesh.did('desk', 'pin', 'add', secret, '--share', 'mesh')
    await mesh.did('desk', 'glyph', 'add', file, '--share', 'mesh')
  })

  it('includes a glyph until it is shared, and each version has the audience of the one before', async () => {
    const file = mesh.stage.path('desk', 'evening.json')
    const write = (guidance: string) => writeFile(file, JSON.stringify({ name: 'Evening', guidance }))
    const cidOf = async (...args: string[]) => (await mesh.did('desk', 'glyph', ...args, '-q')).trim()
    const update = (guidance: string) => write(guidance).then(() => cidOf('update', 'evening', file))
    const isShared = async () => (await mesh.json('desk', 'glyph', 'ls', '--name', 'evening')).isShared
    await write('One.')
    await refused('third', await cidOf('add', file))
    const second = await update('Two.')
    expect((await mesh.kairos('third', 'glyph', 'show', second)).stderr).to.include('must be shared')
    const gather = ['practice', 'gather', 'evening', '--at', '1h', '--for', '10m']
    expect((await mesh.kairos('desk', ...gather)).stderr).to.include('--share')
    expect(await isShared()).to.equal(false)
    await mesh.did('desk', ...gather, '--share')
    expect(await mesh.did('third', 'glyph', 'show', second)).to.include('Two.')
    expect(await mesh.did('third', 'glyph', 'show', await update('Three.'))).to.include('Three.')
    const fourth = await update('Four.')
    await mesh.join('phone', 'desk', '--role', 'light')
    expect((await mesh.kairos('phone', 'glyph', 'share', fourth, 'none')).stderr).to.include('E_FORBIDDEN')
    await mesh.did('desk', 'glyph', 'share', 'evening', 'none')
    await refused('third', fourth)
    await cidOf('add', file)
    expect((await mesh.kairos('desk', 'glyph', 'show', 'evening')).stderr).to.match(/version\s+4,\s+private/)
    await mesh.did('desk', 'pin', 'rm', fourth)
    expect(await isShared()).to.equal(false)
  })

  it('is not given to the mesh by a token that pins it as epochs, a glyph or a snapshot', async () => {
    const { token } = await mesh.json('desk', 'token', 'create', 'script', '--allow', 'pin.write')
    const secret = await add('desk', 'salaries')
    const root = await linkTo('desk', secret)
    const pin = (...flags) => mesh.kairos('desk', '--token', token, 'pin', 'add', root, ...flags)
    expect((await pin('--name', 'epochs 1-2', '--metadata', 'kind=epochs')).stderr).to.include('share.write')
    await writeFile(mesh.stage.path('desk', 'rest.json'), JSON.stringify({ name: 'Rest', guidance: 'Rest.' }))
    const glyph = (await mesh.did('desk', 'glyph', 'add', '-q', mesh.stage.path('desk', 'rest.json'))).trim()
    const moved = await mesh.kairos('desk', '--token', token, 'pin', 'update', glyph, root, '--keep')
    expect(moved.stderr).to.include('glyph.write')
    expect((await pin('--name', 'kairos-memory:snapshot', '--metadata', 'kind=memory')).code).to.equal(0)
    await refused('third', secret)
  })

  it('is all shared by one command', async () => {
    const cid = await add('desk', 'old results')
    await mesh.did('desk', 'share', 'all', '--yes')
    await reads('third', cid, 'old results')
    await mesh.did('desk', 'share', 'rm', 'all')
    await refused('friend', await add('desk', 'new results'))
  })
})
