import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Checkout } from '../../helpers/checkout.ts'
import { command } from '../../helpers/compute/wasm-text.ts'
import { eventually, LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { LAST_RELEASE } from '../../helpers/releases.ts'

const PROFILE = ['--profile', 'test', '-q']
const env = { KAIROS_JOBS_GUEST_SECONDS_PER_DAY: '3600' }

describe(`a cell of today whose friend still runs release ${LAST_RELEASE}`, function () {
  this.timeout(2 * LONGEST_START_MS)
  let stage: Stage
  let cid: string
  let bin: string
  const join = () => stage.kairos('desk', ['folder', 'join', 'notes', stage.path('joined'), '--cell', 'friend'])
  const copy = async () => (await stage.kairos('desk', ['pin', 'status', cid])).stdout

  before(async function () {
    bin = ((await Checkout.of(LAST_RELEASE)) ?? this.skip()).bin
    const old = (...args: string[]) => stage.did('friend', args, { bin })
    stage = await Stage.open()
    await old('init', '--name', 'friend', '--cell', 'friend', ...PROFILE)
    await stage.runApart('friend', [], { bin, env })
    const ticket = (await old('invite', '--cell', 'home', '-q')).trim()
    await stage.did('desk', ['join', ticket, '--name', 'desk', ...PROFILE])
    const { node } = await stage.run('desk', env)
    const operator = [
      '--name',
      'home',
      '--cell',
      'home',
      '--weight',
      '1',
      '--member',
      (await node.operations.status()).peerId,
    ]
    await old('validators', 'move', 'operator', ...operator)
    await eventually('its cell runs', async () => (await stage.kairos('desk', ['kv', 'set', 'a', 'b'])).code === 0)
    await eventually('it hosts', () => old('host', 'allow', 'home', '--space', '10MiB').catch(() => false))
    await mkdir(stage.path('notes'))
    await writeFile(stage.path('notes', 'note'), 'kept')
    await old('folder', 'add', stage.path('notes'))
    await old('folder', 'share', 'notes', 'desk', '--yes')
    cid = (await stage.did('desk', ['add', '-Q', '-'], { input: 'at a host' })).trim()
  })
  after(() => stage?.close())

  it('gets the folder and the copy', async () => {
    await stage.did('desk', ['pin', 'add', cid, '--with', 'friend'])
    await eventually('it joins', async () => (await join()).code === 0)
    await eventually('the note arrives', () => readFile(stage.path('joined', 'note')).catch(() => false))
    await eventually('the copy is held', async () => /friend.*held/.test(await copy()))
  })

  for (const [owner, reader, cell, other] of [
    ['desk', 'friend', 'home', 'friend'],
    ['friend', 'desk', 'friend', 'home'],
  ])
    it(`lets ${reader} read each version of a name and a key of ${owner}`, async () => {
      const did = (node, args, input?) => stage.did(node, args, { input, ...(node === 'friend' && { bin }) })
      const reads = (text, ...args) =>
        eventually(`${reader} reads ${text}`, async () => (await did(reader, args).catch(String)).trim() === text)
      for (const text of [`first of ${owner}`, `second of ${owner}`]) {
        const added = (await did(owner, ['add', '-Q', '-', '--pin'], text)).trim()
        await did(owner, ['name', 'set', 'news', added, '--share', other])
        await did(owner, ['kv', 'set', 'shared/news', text])
        await reads(text, 'cat', `@${cell}/news`)
        await reads(text, 'kv', 'get', 'shared/news', '--cell', cell)
      }
    })

  for (const asker of ['desk', 'friend'])
    it(`agrees on a module that ${asker} has checked, and disputes no script`, async () => {
      async function check(name, program) {
        await writeFile(stage.path(name), program)
        const args = ['job', 'run', stage.path(name), '--operators', '2', '--env', `BY=${asker}`]
        return stage.kairos(asker, args, asker === 'friend' ? { bin } : {})
      }
      const script = await check('clock.js', 'export default () => performance.now()')
      expect(script.stderr).to.match(/2 operators must agree, but only 1 voted: .*it abstains/)
      const module = await check('print.wasm', command('(call $print (i32.const 16))'))
      expect(module.code, module.stderr).to.equal(0)
    })
})
