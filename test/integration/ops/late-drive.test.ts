import { existsSync } from 'node:fs'
import { mkdir, readdir, rename } from 'node:fs/promises'
import { expect } from 'chai'
import { startKairos } from '../../helpers/kairos.ts'
import { eventually, Stage } from '../../helpers/processes.ts'

describe('a node on drives that are mounted late', () => {
  let stage: Stage
  before(async () => (stage = await Stage.open()))
  after(() => stage.close())

  it('creates nothing in their place, and starts when they appear', async () => {
    const [root, data] = [stage.path('a'), stage.path('data')]
    await stage.did('a', ['init', '--profile', 'test'])
    await stage.did('a', ['config', 'set', 'storage.path', data])
    await (await stage.run('a')).stop()
    for (const path of [root, data]) await rename(path, `${path}.away`)
    const refusal = await stage.refusal('a')
    expect(refusal.code).to.equal(4)
    expect(refusal.stderr).to.include('mount it')
    expect((await stage.kairos('a', ['doctor'])).stdout).to.match(/^BAD +directory: .*\n.*mount it.*\n$/)
    const child = startKairos(['--path', root, 'run', '--wait'])
    stage.watch(child)
    let said = ''
    child.stderr.on('data', (text) => (said += text))
    for (const path of [root, data]) {
      await eventually(`it waits for ${path}`, async () => said.includes(path))
      expect(existsSync(path)).to.equal(false)
      await rename(`${path}.away`, path)
    }
    await eventually('the node runs', async () => said.includes('ready:'))
  })

  it('is named by doctor, and recover does not start without it, even if the mount point exists', async () => {
    const blocks = stage.path('blocks')
    await stage.did('b', ['init', '--profile', 'test'])
    await stage.did('b', ['config', 'set', 'content.path', blocks])
    await (await stage.run('b')).stop()
    await rename(blocks, `${blocks}.away`)
    await mkdir(blocks)
    for (const command of [['doctor'], ['recover', '--yes']]) {
      const { code, stdout, stderr } = await stage.kairos('b', command)
      expect(code).to.be.above(0)
      expect(stdout + stderr)
        .to.include(`${blocks} is missing`)
        .and.include('mount its drive')
    }
    expect(await readdir(blocks)).to.deep.equal([])
  })
})
