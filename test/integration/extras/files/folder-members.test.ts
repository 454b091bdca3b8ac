import assert from 'node:assert/strict'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually } from '../../../helpers/processes.ts'

describe('a folder that is shared beyond its owner', function () {
  this.timeout(240_000)
  let mesh: Operators
  const path = (...names: string[]) => mesh.stage.path(...names)
  const did = (node: string, ...args: string[]) => mesh.stage.did(node, args)
  const refusal = async (node: string, ...args: string[]) => (await mesh.stage.kairos(node, args)).stderr
  const succeeds = (node: string, ...args: string[]) =>
    eventually(args.join(' '), async () => (await mesh.stage.kairos(node, args)).code === 0)
  const arrives = (directory: string, name: string) =>
    eventually(`${name} in ${directory}`, async () => (await readdir(path(directory))).includes(name))
  const peerIdOf = async (node: string) => /12D3\w+/.exec(await did(node, 'id'))![0]

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 1000, [], '--idle-epoch', '1h')
    await Promise.all([mesh.run('alpha'), mesh.run('beta')])
    await succeeds('alpha', 'pin', 'ls')
    await mkdir(path('Photos'))
    await writeFile(path('Photos', 'first'), 'from the owner')
    await did('alpha', 'folder', 'add', path('Photos'))
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('syncs both ways with a node that was invited to it', async () => {
    await mesh.join('tablet', 'alpha', 'light', '--folder', 'photos')
    await mesh.run('tablet')
    await succeeds('tablet', 'folder', 'join', 'photos', path('Tablet'))
    await arrives('Tablet', 'first')
    await writeFile(path('Tablet', 'reply'), 'from the tablet')
    await arrives('Photos', 'reply')
    assert.equal(await readFile(path('Photos', 'reply'), 'utf8'), 'from the tablet')
  })

  it('gives the invited node nothing else', async () => {
    assert.match(await refusal('tablet', 'pin', 'ls'), /lacks the right pin.read/)
    assert.match(await refusal('tablet', 'folder', 'share', 'photos', await peerIdOf('beta')), /only an owner/)
    assert.match(await refusal('alpha', 'invite', '--folder', 'photos', '--uses', '2'), /admits one light node/)
    assert.match(await refusal('alpha', 'invite', '--phone'), /a phone can be invited only to a folder/)
    assert.match(await refusal('alpha', 'invite', '--folder', 'photos', '--phone'), /E_NO_HTTPS.*https\.url/s)
  })

  it('gives a second folder to a node that joins again with a second link', async () => {
    const linked = async (folder: string) => {
      const link = (await did('alpha', 'invite', '--link', '--folder', folder, '-q')).trim()
      assert.match(await did('laptop', 'join', link, '--dry-run'), RegExp(`from: +alpha 12D3.*folder: +${folder}`, 's'))
      await did('laptop', 'join', link, '--name', 'laptop', '--profile', 'test')
      const running = await mesh.stage.run('laptop')
      await succeeds('laptop', 'folder', 'join', folder, path(`laptop-${folder}`))
      return running
    }
    await mkdir(path('Notes'))
    await did('alpha', 'folder', 'add', path('Notes'))
    await (await linked('photos')).stop()
    await linked('notes')
    for (const folder of ['photos', 'notes']) await writeFile(path(`laptop-${folder}`, 'both'), folder)
    await Promise.all([arrives('Photos', 'both'), arrives('Notes', 'both')])
  })

  it('reaches a reader in another cell', async () => {
    await did('alpha', 'folder', 'share', 'photos', await peerIdOf('beta'), '--as', 'reader')
    await succeeds('beta', 'folder', 'join', 'photos', path('Beta'))
    await arrives('Beta', 'reply')
  })

  it('gets a new key when one of its nodes is removed as stolen', async () => {
    const tablet = await peerIdOf('tablet')
    assert.match(await did('alpha', 'member', 'rm', tablet, '--stolen'), /off the folder photos, which has a new key/)
    assert.doesNotMatch(await did('alpha', 'folder', 'status', 'photos'), /still has the folder's key/)
    await writeFile(path('Photos', 'later'), 'under the new key')
    await arrives('Beta', 'later')
  })
})
