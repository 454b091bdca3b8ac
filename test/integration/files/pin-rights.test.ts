import { expect } from 'chai'
import { writeFile } from 'node:fs/promises'
import { tinyLlama } from '../../helpers/compute/model-files.ts'
import { LONGEST_START_MS, Stage } from '../../helpers/processes.ts'

describe('the pin of a model, on a full and a light node', function () {
  this.timeout(2 * LONGEST_START_MS)
  let stage: Stage
  let [model, other] = ['', '']
  const did = async (node: string, line: string) => (await stage.did(node, line.split(' '))).trim()
  async function refusal(node: string, line: string): Promise<string> {
    const { code, stderr } = await stage.kairos(node, line.split(' '))
    expect(code, stderr).to.equal(8)
    return stderr
  }
  const tokenOf = (...rights: string[]) =>
    did('full', `token create app -q ${rights.map((right) => `--allow ${right}`).join(' ')}`)

  before(async () => {
    stage = await Stage.open()
    await did('full', 'init --name full --profile test')
    await stage.run('full')
    await did('light', `join ${await did('full', 'invite --role light --allow all -q')} --name light --profile test`)
    await stage.run('light')
    await writeFile(stage.path('tiny.gguf'), tinyLlama('tiny'))
    await writeFile(stage.path('other'), 'no model')
    await did('full', `model add ${stage.path('tiny.gguf')} --name tiny`)
    model = (await stage.json('full', ['name', 'get', 'tiny'])).cid
    other = await did('full', `add -Q ${stage.path('other')}`)
  })
  afterEach(function () {
    stage.tested(this.currentTest)
  })
  after(() => stage.close())

  it('can be pinned by its name from the light node', async () => {
    expect(await did('light', 'pin add @tiny')).to.include(model)
  })

  it('does not end when a token without model.write moves or unfollows the name, or removes a host', async () => {
    const token = await tokenOf('pin.read', 'pin.write', 'pin.host', 'name.read', 'name.set')
    for (const line of [`name set tiny ${other}`, 'pin rm @tiny', `pin add ${model} --without beta`])
      expect(await refusal('full', `${line} --token ${token}`)).to.include('model.write')
    const onLight = await tokenOf('name.set')
    expect(await refusal('light', `name set tiny ${other} --token ${onLight}`)).to.include('model.write')
    await did('light', `name set notes ${other} --token ${onLight}`)
  })

  it('keeps a version for a rollback although a token had pinned it first, and leaves that pin to the token', async () => {
    const add = async (version: string) => {
      await writeFile(stage.path('tuned.gguf'), tinyLlama(version))
      return (await stage.json('full', ['model', 'add', stage.path('tuned.gguf'), '--name', 'tuned', '--keep', '1']))
        .cid
    }
    const [first, token] = [await add('first'), await tokenOf('pin.read', 'pin.write', 'model.read')]
    await did('full', `pin add ${first} --token ${token}`)
    await add('second')
    expect(await refusal('full', `pin rm ${first} --token ${token}`)).to.include('model.write')
    await add('third')
    await did('full', `pin rm ${first} --token ${token}`)
  })

  it('is named by doctor after the owner has removed it', async () => {
    await did('full', `pin rm ${model}`)
    await did('full', 'pin rm @tiny')
    expect((await stage.kairos('full', ['doctor', '--all'])).stdout).to.include('removed pins of model tiny')
  })
})
