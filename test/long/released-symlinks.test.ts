import assert from 'node:assert/strict'
import * as fs from 'node:fs'
import { Checkout } from '../helpers/checkout.ts'
import { Stage } from '../helpers/processes.ts'
import { needs } from '../helpers/systems.ts'

describe('a folder with a device of release 0.5.0', function () {
  this.timeout(240_000)
  let stage
  const at = (node, path = '') => stage.path(`${node}-docs`, path)
  const folder = (node, ...args) => stage.did(node, ['folder', ...args])
  const status = (node, ...flags) => stage.json(node, ['folder', 'status', 'docs', ...flags])
  const sync = async (...nodes) => {
    for (const node of nodes) await status(node, '--wait')
  }
  const refusal = async (node, ...args) => (await stage.kairos(node, ['folder', ...args])).stderr
  const admit = async (name, options = {}) => {
    const ticket = (await stage.did('desk', ['invite', '--role', 'light', '-q'])).trim()
    await stage.did(name, ['join', ticket, '--name', name, '--profile', 'test'], options)
  }

  before(async function () {
    needs(this, 'POSIX')
    stage = await Stage.open()
    await stage.did('desk', [
      'init',
      '--name',
      'desk',
      '--cell',
      'home',
      '--profile',
      'test',
      '--reference',
      'oscillator',
    ])
    await stage.run('desk')
    await admit('laptop')
    await stage.run('laptop')
    fs.mkdirSync(at('desk'))
    fs.writeFileSync(at('desk', 'note'), 'text')
    await folder('desk', 'add', at('desk'), '--name', 'docs')
    await folder('desk', 'share', 'docs', 'laptop')
    await folder('laptop', 'join', 'docs', at('laptop'))
    await sync('desk', 'laptop')
  })
  after(() => stage?.close())

  it('syncs links only while every device has release 0.6.0', async function () {
    const checkout = await Checkout.of('0d9f658')
    if (checkout === undefined) return this.skip()
    const { bin } = checkout
    await admit('old', { bin })
    await stage.runApart('old', [], { bin })
    await folder('desk', 'share', 'docs', 'old')
    await folder('old', 'join', 'docs', at('old'))
    await sync('old')
    assert.match(await folder('desk', 'status', 'docs'), /old: writer, reports its progress from release 0\.6\.0 on/)
    assert.match(await refusal('desk', 'symlinks', 'docs', 'on'), /E_MEMBER_OUTDATED.*upgrade and start old/s)
    await folder('desk', 'unshare', 'docs', 'old')
    await folder('desk', 'symlinks', 'docs', 'on')
    fs.symlinkSync('note', at('desk', 'first'))
    await sync('desk', 'laptop')
    assert.match(await refusal('desk', 'share', 'docs', 'old'), /syncs symbolic links, which old cannot read/)
    await folder('desk', 'symlinks', 'docs', 'off')
    await folder('desk', 'share', 'docs', 'old')
    fs.writeFileSync(at('desk', 'later'), 'text')
    await sync('desk', 'laptop')
    assert.equal((await status('old', '--wait')).state, 'in sync')
    assert.deepEqual([fs.existsSync(at('old', 'later')), fs.readlinkSync(at('laptop', 'first'))], [true, 'note'])
  })
})
