import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { mkdir, open, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { BIN, ROOT } from '../../../helpers/kairos.ts'
import { Operators } from '../../../helpers/chain/operators.ts'
import { eventually } from '../../../helpers/processes.ts'
import { runAsTyped } from '../../../helpers/shell-pages.ts'

const PLANTED = 'zebra-quartz'
const FILES = {
  [`2025/${PLANTED}.txt`]: `${PLANTED} content`,
  'large.bin': randomBytes(4_500_000),
  ' odd \\n name\n': '',
  ...Object.fromEntries(Array.from({ length: 257 }, (_, index) => [`wide/${index}`, `file ${index}`])),
}

async function filesIn(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true })
  return entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
}

/** Returns the hash and the executable bit of each file, by path. */
async function contentOf(directory: string): Promise<Record<string, string>> {
  const files = (await filesIn(directory)).filter((file) => !file.includes('/.kairos-folder/'))
  const describe = async (file: string) => `${hash('sha256', await readFile(file))} ${(await stat(file)).mode & 0o100}`
  return Object.fromEntries(
    await Promise.all(files.map(async (file) => [relative(directory, file), await describe(file)])),
  )
}

// The home cell alpha has one full node without the key, and the light node desk. The cell beta is the host, and has
// the light node laptop.
describe('a private folder', function () {
  this.timeout(240_000)
  let mesh: Operators
  let version: string
  const path = (...names: string[]) => mesh.stage.path(...names)
  const did = (node: string, ...args: string[]) => mesh.stage.did(node, args)
  const refusal = async (node: string, ...args: string[]) => {
    const { stdout, stderr } = await mesh.stage.kairos(node, [...args, '--json'])
    return /E_[A-Z_]+/.exec(stdout + stderr)?.[0]
  }
  const peerIdOf = async (node: string) => /12D3\w+/.exec(await did(node, 'id'))![0]
  const succeeds = (node: string, ...args: string[]) =>
    eventually(args.join(' '), async () => {
      const ended = await mesh.stage.kairos(node, args)
      return ended.code === 0 && ended
    })
  const status = async (node: string) =>
    JSON.parse((await mesh.stage.kairos(node, ['folder', 'status', 'photos', '--wait', '--json'])).stdout)
  const reaches = (node: string, state: string) =>
    eventually(`${node} is ${state}`, async () => {
      const seen = await status(node)
      return seen.state === state && seen
    })

  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 1000, [], '--idle-epoch', '1h')
    await Promise.all([mesh.run('alpha'), mesh.run('beta')])
    await succeeds('beta', 'host', 'allow', 'alpha', '--space', '100MiB')
    await succeeds('alpha', 'pin', 'ls')
    for (const [name, cell] of Object.entries({ desk: 'alpha', laptop: 'beta' })) {
      await mesh.join(name, cell, 'light')
      await mesh.run(name)
      await succeeds(name, 'pin', 'ls')
    }
    for (const [name, content] of Object.entries(FILES)) {
      await mkdir(dirname(path('Photos', name)), { recursive: true, mode: 0o700 })
      await writeFile(path('Photos', name), content, { mode: name === 'large.bin' ? 0o700 : 0o644 })
    }
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh.close())

  it('uploads a directory, and is not in sync while a file is skipped', async () => {
    await symlink('large.bin', path('Photos', `${PLANTED}-link`))
    const added = await succeeds('desk', 'folder', 'add', path('Photos'), '--with', 'beta')
    await writeFile(path('photos.key'), added.stdout)
    const { skipped } = await reaches('desk', 'incomplete')
    assert.deepEqual(
      skipped.map((one) => one.path),
      [`${PLANTED}-link`],
    )
    const findings = (await mesh.stage.kairos('desk', ['doctor', '--json'])).stdout
    assert.ok(findings.includes('skips 1 file') && !findings.includes(PLANTED))
    await rm(path('Photos', `${PLANTED}-link`))
    assert.equal((await reaches('desk', 'in sync')).files, Object.keys(FILES).length)
  })

  it('refuses to write the recovery key into the folder that it opens', async function () {
    if (process.platform !== 'linux') this.skip()
    await mkdir(path('Notes'))
    const key = await open(path('Notes', 'notes.key'), 'w')
    const words = [BIN, '--path', path('desk'), 'folder', 'add', path('Notes')]
    const { stderr } = spawnSync(process.execPath, words, { stdio: ['ignore', key.fd, 'pipe'] })
    await key.close()
    assert.match(String(stderr), /E_FOLDER_PATH: the recovery key would be written into the folder/)
  })

  it('refuses directories that overlap a folder or the node, and nodes that it is not shared with', async () => {
    for (const directory of [path('Photos', 'wide'), path('desk'), path('missing')])
      assert.equal(await refusal('desk', 'folder', 'add', directory), 'E_FOLDER_PATH')
    assert.equal(await refusal('laptop', 'folder', 'join', 'photos', path('Copy')), 'E_FOLDER_UNKNOWN')
  })

  it('syncs both ways with a node of another cell, until it is unshared', async () => {
    await did('desk', 'folder', 'share', 'photos', await peerIdOf('laptop'), '--as', 'writer')
    await succeeds('laptop', 'folder', 'join', 'photos', path('Copy'))
    await reaches('laptop', 'in sync')
    assert.deepEqual(await contentOf(path('Copy')), await contentOf(path('Photos')))
    for (const name of ['large.bin', 'wide']) assert.equal((await stat(path('Copy', name))).mode & 0o777, 0o700)
    await writeFile(path('Copy', 'reply'), 'from the laptop')
    await eventually('the edit arrives', async () => (await readdir(path('Photos'))).includes('reply'))
    assert.equal(await refusal('laptop', 'folder', 'unshare', 'photos', await peerIdOf('desk')), 'E_FOLDER_DENIED')
    await did('desk', 'folder', 'unshare', 'photos', await peerIdOf('laptop'))
    await reaches('laptop', 'failed')
    await did('laptop', 'folder', 'rm', 'photos')
    assert.deepEqual(await contentOf(path('Copy')), await contentOf(path('Photos')))
  })

  it('tells who changed and deleted a file, and restores it beside a newer one', async () => {
    const changes = async (...args: string[]) =>
      (await mesh.stage.json('desk', ['folder', 'history', 'photos', ...args])).changes
    await writeFile(path('Photos', 'reply'), 'from the desk').then(() => status('desk'))
    const [edited, added] = await changes(path('Photos', 'reply'))
    assert.deepEqual([edited.change, edited.writer.name], ['changed', 'desk'])
    assert.deepEqual([added.change, added.writer.peerId], ['added', await peerIdOf('laptop')])
    const said = await did('desk', 'folder', 'restore', 'photos', 'reply', '--at', added.version, '--beside')
    assert.match(said, /reply \(restored\)/)
    assert.equal(await readFile(path('Photos', 'reply (restored)'), 'utf8'), 'from the laptop')
    await status('desk')
    await rm(path('Photos', 'reply (restored)')).then(() => status('desk'))
    assert.match(
      await did('desk', 'folder', 'history', 'photos', '--deleted'),
      /deleted +desk .* reply \(restored\) +baf/,
    )
  })

  it('is held in part by a device, across a restart and without a loss to the others', async () => {
    const { version: before } = await reaches('desk', 'in sync')
    const held = async () => (await reaches('desk', 'in sync'), Object.keys(await contentOf(path('Part'))).sort())
    await did('desk', 'folder', 'rm', 'photos')
    assert.equal(await refusal('desk', 'folder', 'join', 'photos', path('Part'), '--only', '2052'), 'E_FOLDER_UNKNOWN')
    await did('desk', 'folder', 'join', 'photos', path('Part'), '--only', '2025/', '--only', 'wide/7')
    assert.deepEqual(await held(), [`2025/${PLANTED}.txt`, 'wide/7'])
    for (const above of [[], ['wide']])
      assert.match(await did('desk', 'folder', 'restore', 'photos', ...above), /Only the paths that this device holds/)
    assert.deepEqual(await held(), [`2025/${PLANTED}.txt`, 'wide/7'])
    await did('desk', 'folder', 'restore', 'photos', 'wide/8')
    await rm(path('Part', 'wide', '8'))
    await did('desk', 'folder', 'only', 'photos', 'reply')
    await mesh.end('desk')
    await mesh.run('desk')
    assert.deepEqual(await held(), ['reply'])
    assert.match(await did('desk', 'folder', 'status', 'photos'), /holds only: +reply/)
    await did('desk', 'folder', 'rm', 'photos')
    await did('desk', 'folder', 'join', 'photos', path('Photos'))
    assert.equal((await reaches('desk', 'in sync')).version, before)
  })

  it('is open to a token only with a right for this folder', async () => {
    const tokenFor = async (right: string) =>
      (await did('alpha', 'token', 'create', 'app', '--allow', right, '--for', '1h', '-q')).trim()
    const reader = ['--token', await tokenFor('folder.read:pho')]
    await succeeds('desk', ...reader, 'folder', 'status', 'photos')
    assert.equal(await refusal('desk', ...reader, 'folder', 'pause', 'photos'), 'E_FORBIDDEN')
    assert.equal(await refusal('desk', ...reader, 'folder', 'restore', 'photos'), 'E_FORBIDDEN')
    const stranger = ['--token', await tokenFor('folder.read:music')]
    await succeeds('desk', ...stranger, 'folder', 'ls')
    assert.deepEqual(await mesh.stage.json('desk', [...stranger, 'folder', 'ls']), { folders: [] })
    assert.equal(await refusal('desk', ...stranger, 'folder', 'status', 'photos'), 'E_FORBIDDEN')
    assert.equal(await refusal('desk', ...stranger, 'folder', 'history', 'photos', '--deleted'), 'E_FORBIDDEN')
  })

  it('restores an earlier version of a directory after a restart', async () => {
    const before = await reaches('desk', 'in sync')
    await mesh.end('desk')
    await writeFile(path('Photos', '2025', `${PLANTED}.txt`), `${PLANTED} changed`)
    await mesh.run('desk')
    ;({ version } = await reaches('desk', 'in sync'))
    await did('desk', 'folder', 'restore', 'photos', '2025/', '--at', before.version, '--to', path('old'))
    assert.equal(await readFile(path('old', '2025', `${PLANTED}.txt`), 'utf8'), `${PLANTED} content`)
    await did('desk', 'folder', 'restore', 'Photos', path('Photos', '2025'), '--to', path('new'))
    assert.deepEqual(await contentOf(path('new', '2025')), await contentOf(path('Photos', '2025')))
    assert.equal(await refusal('desk', 'folder', 'restore', 'photos', '--at', '3d'), 'E_FOLDER_UNKNOWN')
  })

  it('keeps an only copy in the trash, warns of it, and gives it back', async () => {
    const copy = 'reply.conflict-laptop-1a2b3c4d'
    await writeFile(path('Photos', copy), 'copy')
    await did('desk', 'folder', 'status', 'photos', '--verify')
    await did('desk', 'folder', 'pause', 'photos')
    await writeFile(path('Photos', 'reply'), 'never stored')
    await did('desk', 'folder', 'settle', 'photos', copy, '--keep', 'copy')
    await did('desk', 'folder', 'resume', 'photos')
    assert.match(await did('desk', 'folder', 'trash', 'empty', 'photos', '--stored'), /deleted 0 files/)
    // The verb may get the result of a periodic check that began earlier.
    await eventually('an alert names the trash', async () =>
      (await mesh.stage.kairos('desk', ['alerts', '--json'])).stdout.includes('folder-trash'),
    )
    await did('desk', 'folder', 'trash', 'restore', 'photos')
    assert.equal(await readFile(path('Photos', 'reply (restored)'), 'utf8'), 'never stored')
    ;({ version } = await reaches('desk', 'in sync'))
  })

  it('leaves no name, content or key at the host or at a home node without the key', async () => {
    await eventually('the host has the newest version', async () => {
      return (await status('desk')).copies?.hosts[0]?.version === version
    })
    await mesh.stage.stopAllBut(['beta'])
    for (const directory of [path('alpha'), path('beta'), path('desk', 'blocks')])
      for (const file of await filesIn(directory)) {
        const bytes = await readFile(file).catch(() => Buffer.alloc(0))
        for (const secret of [PLANTED, 'AGE-SECRET-KEY', 'Photos', 'photos']) assert.ok(!bytes.includes(secret), file)
      }
  })

  it('comes back on a new machine after the home cell is destroyed, which halts the chain', async () => {
    for (const name of ['alpha', 'desk', 'laptop']) await rm(path(name), { recursive: true })
    await mesh.join('rescue', 'beta', 'full', '--cell', 'rescue')
    await mesh.run('rescue')
    await succeeds('rescue', 'folder', 'recover', path('Recovered'), '--key', path('photos.key'))
    assert.deepEqual(await contentOf(path('Recovered')), await contentOf(path('Photos')))
  })

  it('comes back with the manual’s commands for kairos get and the stock age', async function () {
    if (spawnSync('age', ['--version']).error !== undefined) this.skip()
    const page = await readFile(join(ROOT, 'docs/extras/folders.md'), 'utf8')
    const [, commands] = /## Recovery with stock tools.*?```sh\n(.*?)```/s.exec(page)!
    const setting = `export KAIROS_PATH=${path('rescue')} VERSION=${version} PATH=$PWD/node_modules/.bin:$PATH`
    const { code, stderr } = await runAsTyped(mesh.stage, `${setting}\ncp ${path('photos.key')} .\n${commands}`)
    assert.equal(code, 0, stderr)
    assert.deepEqual(await contentOf(path('project', 'recovered')), await contentOf(path('Photos')))
  })
})
