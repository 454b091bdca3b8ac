import { expect } from 'chai'
import { existsSync } from 'node:fs'
import { readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { modelCell } from '../../helpers/compute/model-cell.ts'
import { safetensors, tinyLlama } from '../../helpers/compute/model-files.ts'
import { installFakeLlama } from '../../helpers/compute/model-servers.ts'
import { eventually, isRunning } from '../../helpers/processes.ts'

describe('models through restarts, versions and failures', () => {
  const { cell, hub, path, model, json, refused, envOf, folder, chat, loaded } = modelCell()

  before(async () => {
    await json('add', await folder('tiny', { 'tiny.gguf': tinyLlama() }))
    await installFakeLlama(path('llama-b'))
  })

  it('continues a pull after a restart, and says what a mirror left unverified', async () => {
    const files = { 'model.safetensors': safetensors(['c', 'd'], 1_000_000) }
    hub().repositories['org/slow'] = { files, isMirror: true, stop: { at: 1_234_567 } }
    const first = model('pull', 'org/slow')
    const downloads = path('a', 'blocks-models', 'downloads')
    await eventually('a part is on disk', async () => {
      const names = existsSync(downloads) ? await readdir(downloads, { recursive: true }) : []
      return (await Promise.all(names.map((name) => stat(join(downloads, name))))).some(
        ({ size }) => size === 1_234_567,
      )
    })
    await cell().end('a')
    expect((await first).code).not.to.equal(0)
    await cell().run('a', { env: envOf('a') })
    await cell().acquainted()
    await cell().leader()
    expect(await refused('show', 'slow')).to.match(/^4 .*no model called slow/)
    hub().repositories['org/slow'].stop = undefined
    expect(await json('pull', 'org/slow')).to.deep.include({
      resumedBytes: 1_234_567,
      unverified: ['model.safetensors'],
    })
    expect(hub().requests.at(-1).from).to.equal(1_234_567)
    expect(await readdir(downloads)).to.deep.equal([])
  })

  it('keeps as many earlier versions as asked, and removes all with the model', async () => {
    const cids = []
    for (const seed of 'xyz') {
      const source = await folder('tuned', { 'model.safetensors': safetensors(['base', seed]) })
      cids.unshift((await json('add', source, ...(seed === 'x' ? ['--keep', '1'] : []))).cid)
    }
    const pinned = async () => (await json('history', 'tuned')).versions.map(({ isPinned }) => isPinned).join()
    await eventually('the oldest is unpinned', async () => (await pinned()) === 'true,true,false')
    await cell().stage.did('a', ['name', 'set', 'tuned', cids[1]])
    expect((await json('show', 'tuned')).cid).to.equal(cids[1])
    await json('rm', 'tuned')
    const { pins } = await cell().stage.json('a', ['pin', 'ls', '--features'])
    expect(pins.filter(({ cid }) => cids.includes(cid))).to.deep.equal([])
    await cell().stage.did('a', ['name', 'set', 'site', 'bafkqaaa'])
    expect(await refused('add', path('tuned'), '--name', 'site')).to.match(/^4 .*not a model/)
  })

  it('serves a light node, and the models of another member’s Ollama without cutting input', async () => {
    const ticket = (await cell().stage.did('a', ['invite', '--role', 'light', '--allow', 'all', '-q'])).trim()
    await cell().stage.did('light', ['join', ticket, '--name', 'light', '--profile', 'test'])
    await cell().stage.run('light')
    await eventually(
      'the light node answers',
      async () => (await cell().stage.kairos('light', ['model', 'run', 'tiny', 'hi'])).stdout === 'hi\n',
    )
    expect(await cell().stage.did('light', ['model', 'ls'])).to.match(/echo:latest .*Ollama .*unverified/)
    expect((await model('run', 'echo', 'hello')).stdout).to.equal('hello\n')
    expect(await json('embed', 'echo', 'four')).to.deep.include({ vectors: [[0.5, 4]], node: 'c', cid: null })
    for (const verb of ['run', 'embed'])
      expect(await refused(verb, 'echo', 'x'.repeat(101))).to.match(/^3 .*context length/)
  })

  it('cancels the work when the client leaves, and ends a stream with an error when the engine dies', async () => {
    const leaving = new AbortController()
    await chat('hang', { stream: true }, { signal: leaving.signal })
    expect((await loaded())[0].running).to.equal(1)
    leaving.abort()
    await eventually('the slot is free', async () => (await loaded())[0].running === 0)
    const answer = await chat('hang', { stream: true })
    process.kill((await loaded())[0].pid, 'SIGKILL')
    expect(await answer.text())
      .to.match(/"code":"E_ENGINE"/)
      .and.not.include('[DONE]')
    expect((await chat('again')).status).to.equal(200)
  })

  it('fails over before the first byte, and ends the engines with their node', async () => {
    await installFakeLlama(path('llama-c'))
    await writeFile(path('llama-b', 'crash'), '')
    const answer = await chat('hello', { stream: true })
    expect([answer.status, answer.headers.get('x-kairos-node')]).to.deep.equal([200, 'c'])
    expect(await answer.text()).to.include('[DONE]')
    await rm(path('llama-b', 'crash'))
    const { pid } = (await loaded()).find(({ node }) => node === 'c')
    await cell().end('c')
    expect(await isRunning(pid)).to.equal(false)
    expect((await chat('hello')).headers.get('x-kairos-node')).to.equal('b')
  })
})
