import { expect } from 'chai'
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { access } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { bundle } from '../../../bootstrap/build/bundle.js'
import { kairosHere } from '../../helpers/here.ts'
import { ended, kairos, startKairos } from '../../helpers/kairos.ts'
import { temporaryDirectory } from '../../helpers/node-directory.ts'

describe('kairos run', () => {
  let directory: Awaited<ReturnType<typeof temporaryDirectory>>
  let path: string
  beforeEach(async () => {
    directory = await temporaryDirectory()
    path = join(directory.path, 'node')
    await kairosHere(['init', '--profile', 'test', '--name', 'one', '--path', path])
  })
  afterEach(() => directory.remove())

  /** @param channel - as a launcher has one to its nodes */
  async function run(channel?: 'ipc', env: NodeJS.ProcessEnv = {}) {
    const child = startKairos(['run', '--json', '--path', path], { env, ...(channel && { channel }) })
    const end = ended(child)
    const line = createInterface({ input: child.stdout })
    const [text] = (await Promise.race([once(line, 'line'), end.then(({ stderr }) => expect.fail(stderr))])) as [string]
    return { child, end, ready: JSON.parse(text) as { ready: boolean; api: string; name: string } }
  }

  it('says when it is ready, answers, is refused a second time on one path, and stops when asked', async () => {
    const { child, end, ready } = await run()
    expect(ready).to.include({ ready: true, name: 'one' })
    expect((await kairos(['status', '--path', path])).code).to.equal(0)
    const second = await kairos(['run', '--json', '--path', path])
    expect(second.code).to.equal(4)
    expect(JSON.parse(second.stderr.trim().split('\n').at(-1) ?? '')).to.have.nested.property('error.code', 'E_LOCKED')
    expect(second.stderr).to.contain(`pid ${child.pid}`)
    const stopped = await kairos(['stop', '--path', path])
    expect([stopped.code, stopped.stdout]).to.deep.equal([0, 'stopped\n'])
    expect((await end).code).to.equal(0)
    expect((await kairosHere(['id', '--path', path])).code).to.equal(2)
  })

  it('keeps what it has compiled for the next start', async () => {
    await bundle()
    const cache = join(directory.path, 'cache')
    const { child, end } = await run(undefined, { NODE_COMPILE_CACHE: cache })
    child.kill('SIGTERM')
    await end
    expect(globSync(join(cache, '*/script-*'))).to.have.length(1)
  })

  it('stops cleanly on SIGINT, also when it comes twice at once', async () => {
    const { child, end } = await run()
    child.kill('SIGINT')
    child.kill('SIGINT')
    expect((await end).code).to.equal(0)
    for (const left of ['lock', 'api', 'api.token'])
      expect(await access(join(path, left)).catch((error: NodeJS.ErrnoException) => error.code)).to.equal('ENOENT')
  })

  it('stops when the process that started it has gone', async () => {
    const { child } = await run('ipc')
    child.disconnect()
    expect(await once(child, 'exit')).to.deep.equal([0, null])
  })
})
