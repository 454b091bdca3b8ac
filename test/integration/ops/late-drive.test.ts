import { existsSync } from 'node:fs'
import { rename } from 'node:fs/promises'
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
    expect((await stage.refusal('a')).code).to.equal(4)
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
})
