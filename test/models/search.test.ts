import { expect } from 'chai'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { LONG_WORK, Stage } from '../helpers/processes.ts'
import { FROM_HUB, onnxPackages, startPair } from './real-models.ts'

const TEXTS = {
  'a.txt': 'When a laptop is broken beyond repair, restore its backup onto a new machine.',
  'b.txt': 'Knead the dough for ten minutes, and let it rise overnight.',
}

describe('search with MiniLM', function () {
  this.timeout(LONG_WORK.timeoutMs)
  let stage: Stage
  const search = (node: string, query: string) =>
    stage.json(node, ['search', query, '--wait', '--kind', 'file'], LONG_WORK)
  async function texts(name: string): Promise<string> {
    await mkdir(stage.path(name))
    for (const [file, text] of Object.entries(TEXTS)) await writeFile(stage.path(name, file), text)
    return stage.path(name)
  }

  before(async () => {
    stage = await Stage.open()
    await startPair(stage)
    await stage.did('front', ['add', '-r', await texts('pinned'), '--pin'])
    await stage.did('front', ['model', 'pull', 'Xenova/all-MiniLM-L6-v2', '--name', 'minilm'], FROM_HUB)
  })
  after(() => stage?.close())

  it('searches words while no member has an engine, and says how to install one', async () => {
    const { hits, meaning, notice } = await search('front', 'laptop')
    expect([hits.length, meaning]).to.deep.equal([1, false])
    expect(notice).to.include('npm install')
  })

  it('finds by meaning, but in a private folder only on a device with an engine', async () => {
    await mkdir(stage.path('back', 'engines'))
    await symlink(await onnxPackages(), stage.path('back', 'engines', 'node_modules'))
    const places = async (node: string, query: string) =>
      (await search(node, query)).hits.map(({ place, name }) => `${place.kind} ${name}`)
    for (const node of ['front', 'back']) await stage.did(node, ['folder', 'add', await texts(`of-${node}`)])
    expect(await places('back', 'my computer died')).to.have.members(['pin a.txt', 'folder a.txt'])
    expect(await places('front', 'my computer died')).to.deep.equal(['pin a.txt'])
    expect(await places('front', 'dough')).to.have.members(['pin b.txt', 'folder b.txt'])
  })
})
