import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { eventually, Stage } from '../../../helpers/processes.ts'
import { needs } from '../../../helpers/systems.ts'

const PROFILE = ['--profile', 'test', '-q']

describe('a folder in everyday use on real nodes', function () {
  this.timeout(240_000)
  let stage: Stage
  let running: Record<string, { stop(): Promise<unknown> }>
  const at = (node: string, path = '') => stage.path(`${node}-docs`, path)
  const write = (node: string, path: string, content: string | Buffer) => {
    fs.mkdirSync(dirname(at(node, path)), { recursive: true })
    fs.writeFileSync(at(node, path), content)
  }
  const folder = (node: string, ...args: string[]) => stage.did(node, ['folder', ...args])
  const status = (node: string, ...flags: string[]) => stage.json(node, ['folder', 'status', 'docs', ...flags])
  const sync = async (...nodes: string[]) => {
    for (const node of nodes) await status(node, '--wait')
  }
  const refusal = async (node: string, ...args: string[]) => (await stage.kairos(node, ['folder', ...args])).stderr
  const admit = async (name: string, role: string) => {
    const ticket = (await stage.did('desk', ['invite', '--role', role, '--allow', 'all', '-q'])).trim()
    await stage.did(name, ['join', ticket, '--name', name, '--profile', 'test'])
  }

  before(async function () {
    needs(this, 'POSIX')
    stage = await Stage.open()
    await stage.did('desk', ['init', '--name', 'desk', '--cell', 'home', ...PROFILE])
    running = { desk: await stage.run('desk') }
    await admit('laptop', 'light')
    running.laptop = await stage.run('laptop')
    write('desk', 'pics/1.jpg', 'photo')
    await folder('desk', 'add', at('desk'), '--name', 'docs')
    await folder('desk', 'share', 'docs', 'laptop')
    await folder('laptop', 'join', 'docs', at('laptop'))
    await sync('desk', 'laptop')
  })
  after(() => stage?.close())

  it('raises no alarm when a directory with a .DS_Store is renamed', async () => {
    write('desk', 'pics/.DS_Store', 'view')
    await sync('desk')
    fs.renameSync(at('laptop', 'pics'), at('laptop', 'Pictures'))
    await sync('laptop', 'desk')
    await folder('desk', 'trash', 'ls', 'docs')
    assert.deepEqual([fs.existsSync(at('desk', 'pics')), (await status('desk')).trash.unstored], [false, 0])
  })

  it('sends a deletion beside a badly named file, but not that of the file which got the name', async function () {
    needs(this, 'Linux')
    const misnamed = (byte: number) => Buffer.concat([Buffer.from(at('desk', 'bad')), Buffer.of(byte)])
    write('desk', 'gone', 'one')
    write('desk', 'renamed', 'a longer text')
    await sync('desk', 'laptop')
    await folder('desk', 'pause', 'docs')
    fs.rmSync(at('desk', 'gone'))
    fs.writeFileSync(misnamed(0xfe), 'two')
    fs.renameSync(at('desk', 'renamed'), misnamed(0xff))
    await folder('desk', 'resume', 'docs')
    await sync('desk', 'laptop')
    assert.deepEqual([fs.existsSync(at('laptop', 'gone')), fs.existsSync(at('laptop', 'renamed'))], [false, true])
    for (const byte of [0xfe, 0xff]) fs.rmSync(misnamed(byte))
    await sync('desk', 'laptop')
    assert.equal(fs.existsSync(at('laptop', 'renamed')), false)
  })

  it('delays a growing log and says so, until a person waits for it', async () => {
    write('desk', 'app.log', randomBytes(400_000))
    await sync('desk')
    const versions = async () => (await stage.json('desk', ['folder', 'history', 'docs'])).versions.length
    const before = await versions()
    for (let line = 0; line < 8; line++) {
      fs.appendFileSync(at('desk', 'app.log'), `line ${line}\n`)
      await status('desk')
    }
    assert.ok((await versions()) - before <= 3)
    assert.match(await folder('desk', 'status', 'docs'), /state: +syncing.*keep changing:\n +app\.log/s)
    await sync('desk', 'laptop')
    assert.deepEqual(fs.readFileSync(at('laptop', 'app.log')), fs.readFileSync(at('desk', 'app.log')))
  })

  it('shows how far the other device has got, also while that is away', async () => {
    await sync('desk', 'laptop')
    assert.match(await folder('desk', 'status', 'docs'), /laptop: writer, up to date \(reported/)
    assert.match(await folder('laptop', 'status', 'docs'), /desk: owner, up to date/)
    await running.laptop!.stop()
    write('desk', 'note', 'text')
    assert.match(await folder('desk', 'status', 'docs', '--wait'), /laptop: writer, 1 version behind/)
    running.laptop = await stage.run('laptop')
    await eventually('the laptop reports', async () => (await status('desk')).devices[0].progress.versionsBehind === 0)
  })

  it('syncs, restores and trashes links, and writes nothing through one', async () => {
    const outside = stage.path('outside')
    fs.mkdirSync(outside)
    assert.match(await refusal('laptop', 'symlinks', 'docs', 'on'), /only an owner/)
    await folder('desk', 'symlinks', 'docs', 'on')
    fs.symlinkSync('Pictures/1.jpg', at('desk', 'best'))
    fs.symlinkSync(outside, at('desk', 'out'))
    await sync('desk', 'laptop')
    await folder('laptop', 'restore', 'docs', '--to', stage.path('restored'))
    for (const link of [at('laptop', 'best'), stage.path('restored', 'best')])
      assert.equal(fs.readlinkSync(link), 'Pictures/1.jpg')

    fs.rmSync(at('desk', 'out'))
    write('desk', 'out/file', 'text')
    await folder('laptop', 'pause', 'docs')
    fs.rmSync(at('laptop', 'Pictures'), { recursive: true })
    fs.symlinkSync(outside, at('laptop', 'Pictures'))
    await folder('laptop', 'resume', 'docs')
    write('desk', 'Pictures/2.jpg', 'another photo')
    await sync('desk', 'laptop', 'desk')
    assert.equal((await stage.kairos('laptop', ['folder', 'restore', 'docs', '--to', stage.path('restored')])).code, 1)
    assert.deepEqual([fs.readdirSync(outside), fs.readdirSync(at('desk', 'Pictures'))], [[], ['1.jpg', '2.jpg']])
    assert.equal(fs.readFileSync(at('laptop', 'out/file'), 'utf8'), 'text')
    const { files } = await stage.json('laptop', ['folder', 'trash', 'ls', 'docs'])
    assert.equal(files.find(({ path }) => path === 'out').stored, true)
    await folder('laptop', 'trash', 'restore', 'docs', 'out')
    assert.equal(fs.readlinkSync(at('laptop', 'out (restored)')), outside)
  })

  for (const [node, role] of [
    ['laptop', 'light'],
    ['server', 'full'],
  ] as const) {
    it(`waits for the desk on a ${role} node, and suggests no recovery`, async () => {
      if (role === 'full') {
        await admit(node, role)
        running[node] = await stage.run(node)
        await eventually('the server votes', async () => (await stage.json('desk', ['cell'])).voters.length === 2)
        await folder('desk', 'share', 'docs', node)
        await folder(node, 'join', 'docs', at(node))
        await sync(node)
      }
      await running.desk!.stop()
      await running[node]!.stop()
      running[node] = await stage.run(node)
      const said = await eventually('the folder waits', async () => {
        const { stdout } = await stage.kairos(node, ['folder', 'status', 'docs'])
        return /state: +waiting for desk/.test(stdout) && stdout
      })
      assert.doesNotMatch(said, /recover|failed/)
      assert.match(await folder(node, 'ls'), /waiting for desk/)
      assert.match((await stage.kairos(node, ['doctor'])).stdout, /WARN +folders: folder \w+ is waiting for desk/)
      running.desk = await stage.run('desk')
      // Both nodes have new ports.
      await stage.did(node, ['peer', 'connect', (await stage.json('desk', ['id'])).addresses[0]])
      await eventually('the folder syncs again', async () => (await folder(node, 'ls')).includes('waiting') === false)
    })
  }
})
