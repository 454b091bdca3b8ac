import { expect } from 'chai'
import { mkdir, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { RealCell } from '../helpers/cell.ts'
import { safetensors, tinyLlama } from '../helpers/model-files.ts'
import { COMMIT, installFakeLlama, mockHub, mockOllama } from '../helpers/model-servers.ts'
import { eventually, isRunning } from '../helpers/processes.ts'
import { connect } from '../../node/library/client-node.ts'

/** The node `a` has no engine, `b` and `c` have one, and `c` also has an Ollama server. */
describe('models in a cell', () => {
  let cell: RealCell
  let hub: Awaited<ReturnType<typeof mockHub>>
  let ollama: Awaited<ReturnType<typeof mockOllama>>
  const path = (...names: string[]) => cell.stage.path(...names)
  const model = (...args: string[]) => cell.stage.kairos('a', ['model', ...args], { env: { HF_ENDPOINT: hub.url } })
  const json = async (...args: string[]) => {
    const { code, stdout, stderr } = await model(...args, '--json')
    expect(code, stderr).to.equal(0)
    return JSON.parse(stdout)
  }
  const refused = async (...args: string[]) => {
    const { code, stderr } = await model(...args)
    return `${code} ${stderr}`
  }
  const envOf = (name: string) => ({
    KAIROS_MODELS_LLAMA_PATH: path(`llama-${name}`),
    KAIROS_CONTENT_QUOTA_BYTES: '100000000',
    ...(name === 'c' && { KAIROS_MODELS_OLLAMA_URL: ollama.url }),
  })
  const folder = async (name: string, files: Record<string, Buffer | string>) => {
    await mkdir(path(name), { recursive: true })
    for (const [file, bytes] of Object.entries(files)) await writeFile(path(name, file), bytes)
    return path(name)
  }
  async function http(route: string, body?: object, { token = '', signal = undefined, node = 'a' } = {}) {
    const [url, own] = await Promise.all(
      ['api', 'api.token'].map(async (file) => (await readFile(path(node, file), 'utf8')).trim()),
    )
    const headers = { authorization: `Bearer ${token || own}`, 'content-type': 'application/json' }
    return fetch(url + route, { headers, signal, ...(body && { method: 'POST', body: JSON.stringify(body) }) })
  }
  const chat = (content: string, more = {}, options = {}) =>
    http('/v1/chat/completions', { model: 'tiny', messages: [{ role: 'user', content }], ...more }, options)
  const loaded = async (name = 'tiny') =>
    (await json('ps')).members.flatMap(({ node, loaded }) =>
      loaded.filter((one) => one.name === name).map((one) => ({ node, ...one })),
    )

  before(async () => {
    ;[hub, ollama, cell] = await Promise.all([mockHub(), mockOllama(), RealCell.of(3)])
    for (const name of 'abc') {
      await cell.end(name)
      await cell.run(name, { env: envOf(name) })
    }
    await cell.acquainted()
    await cell.leader()
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => Promise.all([cell?.close(), hub?.close(), ollama?.close()]))

  it('pulls one variant, with an equal CID for an equal pull, and every member can read it', async () => {
    const files = {
      'model.safetensors': safetensors(['a', 'b'], 1_200_000),
      'config.json': Buffer.from('{"n_positions":64}'),
    }
    hub.repositories['org/Small'] = {
      files: { ...files, 'pytorch_model.bin': Buffer.from('\x80\x02') },
      stop: { at: 1_500_000, cuts: true },
    }
    const { cid, manifest } = await json('pull', 'org/Small')
    expect(manifest).to.include({ format: 'safetensors', revision: COMMIT, licence: 'mit', context: 64 })
    expect(manifest.files).to.have.keys(Object.keys(files))
    expect((await json('pull', 'org/Small', '--name', 'twin')).cid).to.equal(cid)
    hub.requests.length = 0
    expect((await model('pull', 'org/Small')).stdout).to.match(/^unchanged: small/)
    expect(hub.requests).to.deep.equal([])
    await cell.stage.did('b', ['get', '@small', '-o', path('got')])
    expect((await readFile(path('got', 'model.safetensors'))).equals(files['model.safetensors'])).to.equal(true)
    await json('rm', 'twin')
    expect((await json('show', 'small')).holders).to.include('a')
  })

  it('continues a pull after a restart, and says what a mirror left unverified', async () => {
    const files = { 'model.safetensors': safetensors(['c', 'd'], 1_000_000) }
    hub.repositories['org/slow'] = { files, isMirror: true, stop: { at: 1_234_567 } }
    const first = model('pull', 'org/slow')
    const downloads = path('a', 'blocks-models', 'downloads')
    await eventually('a part is on disk', async () => {
      const names = await readdir(downloads, { recursive: true })
      return (await Promise.all(names.map((name) => stat(join(downloads, name))))).some(
        ({ size }) => size === 1_234_567,
      )
    })
    await cell.end('a')
    expect((await first).code).not.to.equal(0)
    await cell.run('a', { env: envOf('a') })
    await cell.acquainted()
    await cell.leader()
    expect(await refused('show', 'slow')).to.match(/^4 .*no model called slow/)
    hub.repositories['org/slow'].stop = undefined
    expect(await json('pull', 'org/slow')).to.deep.include({
      resumedBytes: 1_234_567,
      unverified: ['model.safetensors'],
    })
    expect(hub.requests.at(-1).from).to.equal(1_234_567)
    expect(await readdir(downloads)).to.deep.equal([])
  })

  it('refuses wrong hashes, pickles, escaping paths, gated models and what exceeds the quota', async () => {
    const files = { 'model.safetensors': safetensors(['e']), 'config.json': Buffer.from('{"a":1}') }
    const huge = { siblings: [{ rfilename: 'model.safetensors', size: 10 ** 9 }] }
    const cases = [
      [{ files, damaged: { 'model.safetensors': safetensors(['f']) } }, /^3 .*its SHA-256 is/],
      [{ files, damaged: { 'config.json': Buffer.from('{"a":2}') } }, /^3 .*config.json is corrupt/],
      [{ files: { 'pytorch_model.bin': Buffer.alloc(9) } }, /^3 .*pickle/],
      [{ files: { '../model.safetensors': safetensors(['e']) } }, /^3 .*not a plain path/],
      [{ files, info: huge }, /^6 .*does not fit/],
      [{ files, info: { gated: 'auto' } }, /^4 .*whole mesh[^]*--yes/],
    ]
    for (const [repository, expected] of cases) {
      hub.repositories['org/bad'] = repository
      expect(await refused('pull', 'org/bad')).to.match(expected)
    }
    await symlink(path('a', 'api'), join(await folder('linked', files), 'vocab.txt'))
    expect(await refused('add', path('linked'), '--name', 'bad')).to.match(/^3 .*link that leaves/)
    const summed = await folder('summed', { ...files, SHA256SUMS: `${'0'.repeat(64)}  model.safetensors\n` })
    expect(await refused('pull', summed, '--name', 'bad')).to.match(/^3 .*SHA256SUMS/)
    expect(await refused('show', 'bad')).to.match(/no model called bad/)
    await cell.stage.did('a', ['model', 'pull', 'org/bad', '--yes'], {
      env: { HF_ENDPOINT: hub.url, HF_TOKEN: 'hf_x' },
    })
    expect(hub.requests.at(-1).token).to.equal('Bearer hf_x')
  })

  it('keeps as many earlier versions as asked, and removes all with the model', async () => {
    const cids = []
    for (const seed of 'xyz') {
      const source = await folder('tuned', { 'model.safetensors': safetensors(['base', seed]) })
      cids.unshift((await json('add', source, ...(seed === 'x' ? ['--keep', '1'] : []))).cid)
    }
    const pinned = async () => (await json('history', 'tuned')).versions.map(({ isPinned }) => isPinned).join()
    await eventually('the oldest is unpinned', async () => (await pinned()) === 'true,true,false')
    await cell.stage.did('a', ['name', 'set', 'tuned', cids[1]])
    expect((await json('show', 'tuned')).cid).to.equal(cids[1])
    await json('rm', 'tuned')
    const { pins } = await cell.stage.json('a', ['pin', 'ls'])
    expect(pins.filter(({ cid }) => cids.includes(cid))).to.deep.equal([])
    await cell.stage.did('a', ['name', 'set', 'site', cids[0]])
    expect(await refused('add', path('tuned'), '--name', 'site')).to.match(/^4 .*not a model/)
  })

  it('says what to install without an engine, and then runs the model on a member that has one', async () => {
    const { cid } = await json('add', await folder('tiny', { 'tiny.gguf': tinyLlama() }))
    expect(await refused('run', 'tiny', 'hello')).to.match(/^5 .*needs llama-server[^]*brew install llama.cpp/)
    expect(await refused('run', 'small', 'hello')).to.match(/^3 .*safetensors[^]*convert_hf_to_gguf/)
    await installFakeLlama(path('llama-b'))
    expect((await model('run', 'tiny', 'hello \u001b[2J there')).stdout).to.equal('hello �[2J there\n')
    const answer = await chat('one two', { stream: true })
    expect([answer.headers.get('x-kairos-node'), answer.headers.get('x-kairos-cid')]).to.deep.equal(['b', cid])
    expect(await answer.text()).to.match(/"one".*"model":"tiny"[^]*" two"[^]*data: \[DONE\]\n\n$/)
  })

  it('answers in OpenAI’s format under the right model.use, also through other transports', async () => {
    await json('add', await folder('vectors', { 'v.gguf': tinyLlama('v', { isEmbedding: true }) }))
    const { token } = await cell.stage.json('a', ['token', 'create', 'chat', '--allow', 'model.use:tiny'])
    const errorOf = async (asked) => `${(await asked).status} ${(await (await asked).json()).error.code}`
    expect((await (await http('/v1/models', undefined, { token })).json()).data.map(({ id }) => id)).to.deep.equal([
      'tiny',
    ])
    expect((await (await chat('hi', {}, { token })).json()).choices[0].message.content).to.equal('hi')
    const errors = [
      http('/v1/embeddings', { model: 'vectors', input: 'a' }, { token }),
      chat('hi', {}, { token: 'wrong' }),
      chat('hi', { model: 'nothing' }),
      chat('x'.repeat(257)),
      http('/v1/embeddings', { model: 'vectors', input: ['a', 'x'.repeat(257)] }),
      chat('hi', { model: 'vectors' }),
    ]
    expect(await Promise.all(errors.map(errorOf))).to.deep.equal([
      '403 E_FORBIDDEN',
      '401 invalid_api_key',
      '404 model_not_found',
      '400 context_length_exceeded',
      '400 context_length_exceeded',
      '400 E_MODEL_INPUT',
    ])
    const { data } = await (await http('/v1/embeddings', { model: 'vectors', input: ['a', 'bb'] })).json()
    expect(data.map(({ embedding }) => embedding)).to.deep.equal([
      [0.5, 1],
      [0.5, 2],
    ])
    const client = await connect({ path: path('a'), token })
    const request = { model: 'tiny', prompt: 'hello' }
    expect(await client.models.chat(request).finally(() => client.close())).to.include({ text: 'hello', node: 'b' })
  })

  it('serves a light node, and the models of another member’s Ollama without cutting input', async () => {
    const ticket = (await cell.stage.did('a', ['invite', '--role', 'light', '-q'])).trim()
    await cell.stage.did('light', ['join', ticket, '--name', 'light', '--profile', 'test'])
    await cell.stage.run('light')
    await eventually(
      'the light node answers',
      async () => (await cell.stage.kairos('light', ['model', 'run', 'tiny', 'hi'])).stdout === 'hi\n',
    )
    expect(await cell.stage.did('light', ['model', 'ls'])).to.match(/echo:latest .*Ollama .*unverified/)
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
    await cell.end('c')
    expect(await isRunning(pid)).to.equal(false)
    expect((await chat('hello')).headers.get('x-kairos-node')).to.equal('b')
  })
})
