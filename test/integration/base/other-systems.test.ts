import { expect } from 'chai'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { BIN } from '../../helpers/kairos.ts'
import { eventually, pidOf, Stage } from '../../helpers/processes.ts'
import { standInManagers } from '../../helpers/service-managers.ts'
import { needs } from '../../helpers/systems.ts'

/** Hides /proc, and makes the program take itself for Windows. Native modules must still be those for Linux. */
const PRETENCE = `
const fs = require('node:fs'), read = fs.readFileSync
fs.readFileSync = (file, ...rest) => read(String(file).startsWith('/proc/') ? __dirname + '/absent' : file, ...rest)
require('node:module').syncBuiltinESMExports()
Object.defineProperty(process, 'platform', { value: process.env.PRETEND })`

describe('a node that takes itself for another system', () => {
  let stage: Stage
  const run = (PRETEND: string) => {
    const NODE_OPTIONS = `--require ${JSON.stringify(stage.path('pretence.cjs'))}`
    // Linux takes the name of a Windows pipe for a file in the working directory.
    return stage.runApart('one', [], {
      cwd: stage.path(),
      env: { NODE_OPTIONS, PRETEND, npm_config_platform: 'linux' },
    })
  }
  before(function () {
    needs(this, 'Linux')
  })
  beforeEach(async () => {
    stage = await Stage.open()
    await writeFile(stage.path('pretence.cjs'), PRETENCE)
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
  })
  afterEach(() => stage.close())

  it('excludes a second node on macOS, and starts after a kill although another program has its process id', async () => {
    const [first, lock] = [await run('darwin'), stage.path('one', 'lock')]
    expect((await stage.refusal('one')).stderr).to.contain(`a node is running on this path (pid ${first.child.pid}`)
    await first.stop('SIGKILL')
    await writeFile(lock, (await readFile(lock, 'utf8')).replace(/^\d+/, `${process.pid}`))
    await (await run('darwin')).stop()
    expect((await readdir(stage.path('one'))).filter((name) => name.endsWith('.sock'))).to.deep.equal([])
  })

  it('is started by launchd through its keeper, and stops when the service is removed', async () => {
    const { env, calls } = await standInManagers(stage.path('home'))
    const NODE_OPTIONS = `--require ${JSON.stringify(stage.path('pretence.cjs'))}`
    const options = { bin: BIN, env: { ...env, NODE_OPTIONS, PRETEND: 'darwin', npm_config_platform: 'linux' } }
    const installing = stage.json('one', ['service', 'install'], options)
    await eventually('the agent is loaded', async () => (await calls().catch(() => [])).join().includes('bootstrap'))
    // This is what launchd does with the agent.
    const keeping = stage.kairos('one', ['service', 'keep'], options)
    expect(await installing).to.include({ installed: true, running: true, manager: 'launchd' })
    expect(await stage.json('one', ['service', 'rm'], options)).to.deep.equal({ removed: true })
    expect((await keeping).code).to.equal(0)
    expect(await pidOf(stage.path('one'))).to.equal(undefined)
    expect(await readFile(stage.path('one', 'kairos.log'), 'utf8')).to.contain('ready: one')
  })

  it('restores a name with a tilde on Windows, leaves out litter, and takes a root of trust without a socket', async () => {
    await run('win32')
    await mkdir(stage.path('photos'))
    for (const name of ['IMG_20250101~2.jpg', 'Thumbs.db']) await writeFile(stage.path('photos', name), name)
    await stage.did('one', ['folder', 'add', stage.path('photos')])
    await stage.did('one', ['folder', 'status', 'photos', '--wait'])
    await stage.did('one', ['folder', 'restore', 'photos', '--to', stage.path('back')])
    expect(await readdir(stage.path('back'))).to.deep.equal(['IMG_20250101~2.jpg'])

    await writeFile(stage.path('root.json'), '{}')
    const trust = async (...flags: string[]) =>
      (await stage.kairos('one', [...flags, 'update', 'trust', stage.path('root.json')])).stderr
    expect(await readdir(stage.path('one'))).not.to.include('api.sock')
    // The node reads the root only after it has let the caller in.
    expect(await trust()).to.contain('E_UPDATE_ROOT')
    const url = (await readFile(stage.path('one', 'api'), 'utf8')).trim()
    expect(await trust('--api', url)).to.contain('E_UPDATE_REMOTE')
  })
})
