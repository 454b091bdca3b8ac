import assert from 'node:assert/strict'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { askHttps, selfMadeHttps } from '../../../helpers/network/https.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'

describe('a private folder on a full node that is restored from a backup', function () {
  this.timeout(180_000)
  let stage: Stage
  const did = (...args: string[]) => stage.did('one', args)
  const status = () =>
    eventually('the folder is in sync', async () => {
      const { stdout } = await stage.kairos('one', ['folder', 'status', '--wait', '--json'])
      return /"state": ?"in sync"/.test(stdout) && JSON.parse(stdout).folders[0]
    })

  before(async () => {
    stage = await Stage.open()
  })
  afterEach(function () {
    stage.tested(this.currentTest)
  })
  after(() => stage.close())

  it('keeps the files that are newer than the backup, and stores them again, and revives no link', async () => {
    await did('init', '--name', 'one', '--profile', 'test')
    const site = await selfMadeHttps(stage.path('tls'))
    const link = async () => new URL((await did('folder', 'link', 'notes', 'planted-name')).trim())
    const served = async ({ pathname }: URL) => (await askHttps(site, `${pathname}/manifest`)).status
    const running = await stage.run('one', site.env)
    await eventually('the cell answers', async () => (await stage.kairos('one', ['pin', 'ls'])).code === 0)
    await mkdir(stage.path('notes'))
    await writeFile(stage.path('notes', 'planted-name'), 'planted content')
    await did('folder', 'add', stage.path('notes'))
    const { version } = await status()
    const revoked = await link()
    await did('backup', '-o', stage.path('backup'))
    assert.ok(!(await readFile(stage.path('backup'))).includes('planted'))
    await did('folder', 'unlink', 'notes', revoked.href)
    await writeFile(stage.path('notes', 'later'), 'after the backup')
    await status()
    await running.stop()
    await rm(stage.path('one'), { recursive: true })

    await did('restore', stage.path('backup'))
    await stage.run('one', site.env)
    assert.equal((await status()).files, 2)
    assert.deepEqual([await served(revoked), await served(await link())], [410, 200])
    await did('repo', 'gc')
    await did('folder', 'restore', 'notes', '--to', stage.path('newest'))
    assert.deepEqual((await readdir(stage.path('newest'))).sort(), ['later', 'planted-name'])
    await did('folder', 'restore', 'notes', '--at', version, '--to', stage.path('earlier'))
    assert.deepEqual(await readdir(stage.path('earlier')), ['planted-name'])
  })
})
