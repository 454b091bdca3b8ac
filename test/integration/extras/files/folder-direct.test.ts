import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { fingerprint } from '../../../helpers/content/folder-cell.ts'
import { docsOf, setUpLaptops } from '../../../helpers/content/laptops.ts'
import { document, eventually, Stage } from '../../../helpers/processes.ts'

describe('two laptops whose desktop is off', function () {
  this.timeout(240_000)
  let stage: Stage
  const running: Record<string, { stop(): Promise<unknown> }> = {}
  const at = (node: string, path = '') => docsOf(stage, node, path)
  const write = (node: string, path: string, content: string | Buffer) => {
    fs.mkdirSync(dirname(at(node, path)), { recursive: true })
    fs.writeFileSync(at(node, path), content)
  }
  const read = (node: string, path: string) => fs.existsSync(at(node, path)) && fs.readFileSync(at(node, path), 'utf8')
  const arrives = (node: string, path: string, text: string | false) =>
    eventually(`${path} on ${node} is ${text}`, async () => read(node, path) === text)
  const folder = (node: string, ...args: string[]) => stage.did(node, ['folder', ...args])
  const row = async (node: string) => (await document<any>(stage.path(node), 'folders'))?.folders[0]
  const allInSync = () =>
    eventually('all devices are in sync and equal', async () => {
      const rows = await Promise.all(['desk', 'ash', 'bay'].map(row))
      const isEqual = ['ash', 'bay'].every((node) => `${fingerprint(at(node))}` === `${fingerprint(at('desk'))}`)
      return isEqual && rows.every((one) => one?.state === 'in sync' && one.version === rows[0].version)
    })
  const start = async (node: string) => void (running[node] = await stage.run(node))

  before(async () => {
    stage = await Stage.open()
    await setUpLaptops(stage, start)
    await allInSync()
  })
  after(() => stage?.close())

  it('edit one document in turn, also across a restart', async () => {
    await running['desk']!.stop()
    write('ash', 'report', 'second')
    await arrives('bay', 'report', 'second')
    write('bay', 'report', 'third')
    await arrives('ash', 'report', 'third')
    await running['bay']!.stop()
    write('ash', 'report', 'fourth')
    await start('bay')
    await arrives('bay', 'report', 'fourth')
    write('bay', 'report', 'fifth')
    await arrives('ash', 'report', 'fifth')
  })

  it('hand over a file of several slices in a new directory, and the deletion of a new file', async () => {
    write('ash', 'films/new', randomBytes(5_000_000).toString('hex').slice(0, 5_000_000))
    write('ash', 'draft', 'soon gone')
    await arrives('bay', 'films/new', read('ash', 'films/new'))
    await arrives('bay', 'draft', 'soon gone')
    fs.rmSync(at('bay', 'draft'))
    await arrives('ash', 'draft', false)
  })

  it('say with whom they are level and what waits, with the state and the exit code of a failure', async () => {
    fs.rmSync(at('ash', 'old'))
    await eventually('bay knows of the deletion', async () => (await row('bay'))?.waitingChanges === 1)
    const { code, stdout } = await stage.kairos('ash', ['folder', 'status', 'docs'])
    assert.equal(code, 5)
    assert.match(stdout, /state: +waiting for desk; this device syncs directly with bay until/)
    assert.match(stdout, /direct sync: +level with bay; the home cell has yet to store 4 changes/)
    assert.match(stdout, /Changes that wait:\n {2}old: it was deleted or renamed here/)
    assert.doesNotMatch(stdout, /in sync/)
    assert.match(
      (await stage.kairos('ash', ['doctor', '--all'])).stdout,
      /waiting for desk, and syncs directly with bay meanwhile/,
    )
    const { state, levelWith } = await row('bay')
    assert.deepEqual([state, levelWith, read('bay', 'old')], ['failed', ['ash'], 'first'])
  })

  it('return without a conflict copy or an alarm', async () => {
    await start('desk')
    await allInSync()
    assert.deepEqual(fs.readdirSync(at('desk')).sort(), ['.kairos-folder', 'films', 'report'])
    assert.equal(read('desk', 'report'), 'fifth')
    for (const node of ['ash', 'bay']) {
      const { files } = await stage.json<any>(node, ['folder', 'trash', 'ls', 'docs'])
      assert.ok(files.some(({ superseded }) => superseded))
      assert.match(await folder(node, 'trash', 'ls', 'docs'), /A superseded file was changed or deleted/)
      assert.deepEqual(
        files.filter(({ stored, superseded }) => !stored && !superseded),
        [],
      )
    }
  })

  it('hand nothing over once an owner has turned that off', async () => {
    assert.match((await stage.kairos('ash', ['folder', 'direct', 'docs', 'off'])).stderr, /only an owner/)
    assert.match(
      (await stage.kairos('desk', ['folder', 'unshare', 'docs', 'lost'])).stderr,
      /"kairos --path \S+ folder status"/,
    )
    await folder('desk', 'direct', 'docs', 'off')
    await eventually('all know it', async () => {
      const statuses = await Promise.all(['ash', 'bay'].map((node) => document<any>(stage.path(node), 'folders/docs')))
      return statuses.every((status) => status?.direct.obstacle === 'an owner has turned it off')
    })
    await running['desk']!.stop()
    write('ash', 'report', 'sixth')
    for (const node of ['ash', 'bay'])
      assert.match(
        (await stage.kairos(node, ['folder', 'status', 'docs', '--wait'])).stdout,
        /direct sync: +off, because/,
      )
    assert.equal(read('bay', 'report'), 'fifth')
  })

  it('do not report that they cannot sync while they only wait', async () => {
    const { devices } = await document<any>(stage.path('ash'), 'folders/docs')
    assert.notEqual(devices.find(({ name }) => name === 'bay').progress.state, 'failed')
  })
})
